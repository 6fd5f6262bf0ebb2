import { isSecretReference } from "../../../../core/plugin/for-server.ts"
import type { Variable } from "../../files/new-files.ts"

/** Gives secrets the names under which `.env` will hold them. */
export class Variables {
  readonly added: Array<Variable & { readonly value: string }> = []
  readonly #inFile: ReadonlyMap<string, string>

  constructor(inFile: ReadonlyMap<string, string>) {
    this.#inFile = inFile
  }

  /** A reference to the value. A name that already has another value, in the file or the environment, is avoided. */
  refer(wanted: string, value: string): string {
    if (isSecretReference(value)) return value
    const base = wanted
      .toUpperCase()
      .replaceAll(/\W/g, "_")
      .replace(/^(?=\d|BLOCKWATCHER_)/, "_")
    for (let number = 1; ; number++) {
      const name = number === 1 ? base : `${base}_${number}`
      const others = [this.#inFile.get(name), process.env[name], this.values[name]]
      if (others.some((other) => other !== undefined && other !== value)) continue
      if (!this.#inFile.has(name) && !(name in this.values)) this.added.push({ name, value })
      return `env:${name}`
    }
  }

  get values(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.added.map(({ name, value }) => [name, value]))
  }
}
