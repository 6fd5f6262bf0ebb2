import { Engine } from "./engine.ts"
import { assemble, type Body } from "./json.ts"
import { hasStandIns, protect, recoverStandIns, withoutMarks } from "./marks.ts"

/** Renders a rewritten template. */
export class Renderer {
  readonly plain: Engine
  readonly #protecting: Engine

  constructor(code: string) {
    this.plain = new Engine(code, { readsStandIns: false })
    this.#protecting = new Engine(code, { readsStandIns: true })
  }

  /** Renders the template with its variables, given as JSON. Throws a `Refusal`. */
  render(variablesJson: string): Body {
    const json = withoutMarks(variablesJson)
    // Without a backslash in the JSON, no value needs escaping.
    if (json.includes("\\")) {
      const variables = JSON.parse(json, (_, value) => (typeof value === "string" ? protect(value) : value))
      const output = recoverStandIns(this.#protecting.render(variables))
      // No stand-in is left if the template escapes by itself.
      const body = hasStandIns(output) ? assemble(output) : null
      if (body?.isJson) return body
    }
    return assemble(this.plain.render(JSON.parse(json)))
  }
}
