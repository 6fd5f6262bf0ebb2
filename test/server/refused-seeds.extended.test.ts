/* A file that would be misread or skipped is refused, with its name and the fix. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Redacted, Result } from "effect"
import { Secrets } from "../../core/plugin/secrets.ts"
import log from "../../plugins/sinks/log/index.ts"
import { readTokensText } from "../../server/access/tokens-file.ts"
import { readSecretFile } from "../../server/environment/secret-file.ts"
import { followSeeds } from "../../server/seeds.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"

const ADDRESS = `0x${"a1".repeat(20)}`
const VALID = {
  "networks/test.json": { id: "test", module: "scripted", config: {} },
  "sinks/log.json": { id: "log", module: "log", config: {} },
}
const MONITOR = { id: "m", network: "test", selector: { name: "Transfer" }, predicate: "name == 'Müller'", sinks: [] }

const ENCODINGS: ReadonlyArray<readonly [name: string, encode: (text: string) => Buffer]> = [
  ["Windows-1252", (text) => Buffer.from(text, "latin1")],
  ["UTF-16", (text) => Buffer.from(`\uFEFF${text}`, "utf16le")],
  ["big-endian UTF-16", (text) => Buffer.from(`\uFEFF${text}`, "utf16le").swap16()],
  // Without accents, these bytes are also valid UTF-8.
  ["UTF-16 without a byte order mark", (text) => Buffer.from(text.replaceAll("ü", "u"), "utf16le")],
]

/** Starts to follow a folder of valid seeds and one further file. Returns the refusal, or null, and what is stored. */
const startWith = Effect.fnUntraced(function* (path: string, content: string | Buffer, others: object = VALID) {
  const directory = yield* temporaryFolder
  yield* writeFiles(directory, { ...others, [path]: "" })
  writeFileSync(join(directory, path), content)
  const runtime = yield* startRuntime({ plugins: [scriptedSource(new ScriptedFeed()), log], startAfter: Effect.never })
  const refusal = yield* followSeeds(directory).pipe(
    Effect.provide(Layer.merge(NodeServices.layer, Layer.succeedContext(runtime))),
    Effect.match({ onFailure: ({ message }) => message, onSuccess: () => null }),
  )
  const resources = resourcesOf(runtime)
  return { refusal, sinks: yield* resources.sinks, lists: yield* resources.lists }
})

const assertRefused = Effect.fnUntraced(function* (path: string, content: string | Buffer, fix: string) {
  const { refusal, sinks } = yield* startWith(path, content)
  assert.include(refusal ?? "it started", path)
  assert.include(refusal, fix)
  assert.isEmpty(sinks)
})

describe("a server does not start", () => {
  it.live.each([
    ["monitors/draft.yaml", "id: [", "invalid YAML"],
    ["monitors/values.yaml", "replicas: 2", "move the file out of monitors/"],
    ["monitors/empty.yaml", "", "move the file out of monitors/"],
    ["monitors/off.jsonc", '// { "id": "m" }', "write [] in it"],
    ["routes/caddy.json", '{ "handle": [] }', "move the file out of routes/"],
    ["routes/broken.json", "{ nope", "invalid JSON"],
    ["sinks/copied.json", '```json\n{ "id": "x" }\n```', "remove the lines of ```"],
    ["sinks/nan.json", '{ "id": "x", "confirmations": NaN }', "JSON has no NaN or Infinity"],
    ["watches/w.yaml", "id: w", "addresses"],
    ["silences", "a file", "move it out of the seeds directory"],
    ["sinks/twice.json", '{ "id": "x", "id": "y", "module": "log", "config": {} }', "remove one"],
    ["lists/names.txt", '{ "values": [] }', "keep only such an array"],
  ])("with %s", ([path, text, fix]) => assertRefused(path!, text!, fix!))

  it.live("if it would read none of the seeds in its directory", () =>
    Effect.map(startWith("seeds/monitors/m.json", JSON.stringify(MONITOR), {}), ({ refusal }) =>
      assert.match(refusal ?? "it started", /m\.json is not read; the seeds directory is probably .*seeds$/),
    ),
  )
})

it.live.each([
  ["monitors/kustomization.yaml", "resources: [a.yaml]"],
  ["sinks/log.yaml", "id: [{{ template }}"],
  ["monitors/none.yaml", "# Moved to the watch.\n[]"],
])("a server starts with %s", ([path, text]) =>
  Effect.map(startWith(path!, text!), ({ refusal, sinks }) => {
    assert.isNull(refusal)
    assert.lengthOf(sinks, 1)
  }),
)

describe.each(ENCODINGS)("a file in %s", (_, encode) => {
  it.live.each([
    ["monitors/m.json", JSON.stringify(MONITOR)],
    ["monitors/m.yaml", JSON.stringify(MONITOR)],
    ["lists/names.txt", "Müller\nSmith\n"],
    ["lists/names.csv", '["Müller", "Smith"]'],
  ])("is refused as the seed %s", ([path, text]) => assertRefused(path!, encode(text!), "as UTF-8"))

  it.live("is refused as a secret and as a tokens file", () =>
    Effect.gen(function* () {
      const path = join(yield* temporaryFolder, "secret")
      writeFileSync(path, encode("grün"))
      const ofReference = yield* Secrets.use(({ resolve }) => resolve(`file:${path}`)).pipe(
        Effect.match({ onFailure: ({ message }) => message, onSuccess: Redacted.value }),
        Effect.provide(Layer.provide(Secrets.layer, NodeServices.layer)),
      )
      for (const message of [ofReference, Result.merge(readSecretFile(path)), Result.merge(readTokensText(path))])
        assert.include(message, `save ${path} as UTF-8`)
    }),
  )
})

it.live("a list's table is refused in UTF-16", () =>
  assertRefused("lists/customers.csv", Buffer.from(`\uFEFFname\taddress\r\nAl\t${ADDRESS}\r\n`, "utf16le"), "as UTF-8"),
)

it.live("a list's table may have accents in Windows-1252, and zero bytes, in a column that is not read", () =>
  Effect.gen(function* () {
    const table = Buffer.from(`Empfänger;Adresse\r\nMüller\0;="${ADDRESS}"\r\n`, "latin1")
    const { refusal, lists } = yield* startWith("lists/customers.csv", table)
    assert.isNull(refusal)
    assert.deepStrictEqual(lists[0]!.values(), [ADDRESS])
  }),
)

it.live.each([
  { path: ".env", encoding: "latin1" },
  { path: ".env", encoding: "utf16le" },
  { path: "seeds/.env", encoding: "latin1" },
] as const)("a command stops at $path in $encoding", ({ path, encoding }) =>
  Effect.gen(function* () {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, { "seeds/sinks/log.json": VALID["sinks/log.json"] })
    writeFileSync(join(cwd, path), "PASSWORD=s3cret-grün\n", encoding)
    const { ended, output } = yield* launchNode([BIN, "check", "seeds"], { cwd, env: {} })
    assert.strictEqual(yield* ended, 1)
    assert.include(output.stderr, `save ${path} as UTF-8`)
    assert.notInclude(output.stdout + output.stderr, "s3cret")
  }),
)
