import { globSync, readFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { Ajv } from "ajv"
import { assert } from "vitest"
import { parseAllDocuments } from "yaml"

/** Gives what a standard validator finds wrong with a file's value; the empty text if nothing. */
export type Validate = (kind: string, value: unknown) => string

export const validatorOf = (schemas: Readonly<Record<string, object>>): Validate => {
  const ajv = new Ajv({ allErrors: true, strictTypes: true, strictTuples: false, code: { optimize: false } })
  return (kind, value) =>
    ajv.validate(schemas[kind]!, value)
      ? ""
      : ajv.errors!.map((error) => `${error.instancePath} ${error.message} ${JSON.stringify(error.params)}`).join("\n")
}

/** With the schemas that `blockwatcher schema` wrote to a folder. */
export const validatorIn = (folder: string): Validate =>
  validatorOf(
    Object.fromEntries(
      globSync("*.schema.json", { cwd: folder }).map((name) => [
        basename(name, ".schema.json"),
        JSON.parse(readFileSync(join(folder, name), "utf8")),
      ]),
    ),
  )

/** Every JSON and YAML seed of a directory is valid. */
export const assertValidSeeds = (validate: Validate, directory: string): void => {
  const paths = globSync("*/*.{json,yaml}", { cwd: directory })
  assert.isNotEmpty(paths)
  for (const path of paths) {
    const text = readFileSync(join(directory, path), "utf8")
    const values = path.endsWith(".json") ? [JSON.parse(text)] : parseAllDocuments(text).map((one) => one.toJS())
    for (const value of values)
      assert.strictEqual(validate(dirname(path).replace(/(?<=ch)es$|s$/, ""), value), "", path)
  }
}
