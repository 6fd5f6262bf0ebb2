import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"
import { Seeds } from "../../core/index.ts"
import { SinkPlugin } from "../../core/plugin/contract/sink.ts"
import { checkSeeds, followSeeds } from "../../server/seeds.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitFor } from "../support/wait.ts"

const any = SinkPlugin.make({
  name: "any",
  config: Schema.Record(Schema.String, Schema.Unknown),
  make: () => Effect.succeed({ timeoutMs: 1_000, deliver: () => Effect.void }),
})

const json = (id: string, config = {}) => JSON.stringify({ id, module: "any", config })
const yaml = (id: string, config = "{}") => `id: ${id}\nmodule: any\nconfig: ${config}\n`

/** A runtime, and a seeds directory with these files in `sinks/`. */
const setUp = Effect.fnUntraced(function* (files: Readonly<Record<string, string>>) {
  const directory = yield* temporaryFolder
  const folder = join(directory, "sinks")
  yield* writeFiles(folder, files)
  const runtime = yield* startRuntime({ plugins: [any] })
  const warnings: Array<string> = []
  const logger = Logger.make(({ message, logLevel }) => void (logLevel !== "Info" && warnings.push(String(message))))
  const services = Layer.mergeAll(NodeServices.layer, Layer.succeedContext(runtime), Logger.layer([logger]))
  return {
    runtime,
    folder,
    warnings,
    follow: Effect.provide(followSeeds(directory), services),
    refusal: Effect.map(Effect.flip(Effect.provide(checkSeeds(directory), services)), ({ message }) => message),
    configs: Effect.map(resourcesOf(runtime).sinks, (sinks) =>
      Object.fromEntries(sinks.map(({ id, config }) => [id, config])),
    ),
  }
})

describe("seed files", () => {
  it.live(
    "may have comments, trailing commas, lists, YAML documents, a byte order mark and upper-case extensions",
    () =>
      Effect.gen(function* () {
        const { follow, configs, warnings, folder } = yield* setUp({
          "a.json": `\uFEFF// note\n{ "id": "a", /* note */ "module": "any", "config": { "url": "a//b", }, }`,
          "b.JSON": `[${json("b")}, ${json("c")},]`,
          "d.yaml": `---\n${yaml("d")}---\n- &e ${json("e")}\n- <<: *e\n  id: f\n---\n`,
        })
        writeFileSync(join(folder, "g.YML"), `\uFEFF${yaml("g")}`)
        yield* follow
        assert.deepStrictEqual(yield* configs, { a: { url: "a//b" }, b: {}, c: {}, d: {}, e: {}, f: {}, g: {} })
        assert.deepStrictEqual(warnings, [])
      }),
  )

  it.live("keep the exact text of unquoted addresses and huge integers in YAML", () =>
    Effect.gen(function* () {
      const texts = [
        "0x5FbDB2315678afecb367f032d93F642f64180aa3",
        `0x${"0".repeat(40)}`,
        `${2n ** 256n - 1n}`,
        "9007199254740993",
        "007",
        "no",
        "2026-01-01",
      ]
      const { follow, configs } = yield* setUp({
        "a.yaml": yaml("a", `{ 0x0A: [${texts.join(", ")}, 12, -1.5, true] }`),
      })
      yield* follow
      assert.deepStrictEqual(yield* configs, { a: { "0x0A": [...texts, 12, -1.5, true] } })
    }),
  )

  it.live("are refused with the file, line and column of each problem", () =>
    Effect.gen(function* () {
      const { refusal } = yield* setUp({
        "comma.json": `{\n "id": "s3cret"\n "module": "any" }`,
        "field.yaml": `${yaml("a")}---\n${yaml("b")}retry:\n  max_attempts: 0`,
        "number.yaml": yaml("137"),
        "twice.yaml": `${yaml("c")}id: d`,
        "negated.yaml": yaml("e", "\n  when: ! args.ok"),
        "tag.yaml": yaml("f", "\n  key: !s3cret"),
        "template.yaml": yaml("g", "\n  body: {{ event }}"),
        "loop.yaml": yaml("h", "&a { a: *a }"),
        "same.json": `[${json("i")},\n${json("i")}, 5]`,
      })
      const message = yield* refusal
      for (const expected of [
        /comma\.json: invalid JSON: comma expected \(line 3, column 2\)/,
        /field\.yaml\[1\]\.retry\.max_attempts: .* \(line 9, column 17\)/,
        /number\.yaml\.id: .*not 137; write text in quotes/,
        /twice\.yaml: .*repeated.* \(line 4, column 1\)/,
        /negated\.yaml: .*needs quotes \(line 4/,
        /tag\.yaml: .*needs quotes \(line 4/,
        /template\.yaml: .*needs quotes \(line 4/,
        /loop\.yaml: .*its own anchor \(line 3/,
        /same\.json\[1\]\.id: .*also described by sinks\/same\.json\[0\].* \(line 2/,
        /same\.json\[2\]: expected the definition of a sink/,
      ])
        assert.match(message, expected)
      assert.notInclude(message, "s3cret")
    }),
  )

  it.live("that are ignored are named in the log, and macOS files are skipped", () =>
    Effect.gen(function* () {
      const { follow, configs, warnings } = yield* setUp({
        "a.json": json("a"),
        "a.yaml": yaml("a"),
        "._a.json": "\0\u0005",
        ".DS_Store": "\0",
        "b.json.bak": json("b"),
        "old/c.json": json("c"),
        "kustomization.yaml": "kind: Kustomization",
      })
      yield* follow
      assert.hasAllKeys(yield* configs, ["a"])
      assert.sameMembers(
        warnings.map((line) => line.split(" is ignored: ")[0]),
        ["sinks/a.yaml", "sinks/b.json.bak", "sinks/old", "sinks/kustomization.yaml"],
      )
    }),
  )

  it.live("of type .json may have a hidden name", () =>
    Effect.gen(function* () {
      const { follow, configs } = yield* setUp({ ".a.json": json("a") })
      yield* follow
      assert.hasAllKeys(yield* configs, ["a"])
    }),
  )

  it.live("override only the resource of a list that was edited", () =>
    Effect.gen(function* () {
      const { runtime, configs } = yield* setUp({})
      const apply = (n: number) =>
        Context.get(runtime, Seeds).apply([
          { kind: "sink", path: "all.json", text: `[${json("a", { n })}, ${json("b")}]` },
        ])
      yield* apply(1)
      yield* resourcesOf(runtime).putSink({ id: "b", module: "any", config: { by: "api" } })
      yield* apply(2)
      assert.deepStrictEqual(yield* configs, { a: { n: 2 }, b: { by: "api" } })
    }),
  )

  it.live("follow the updates of a Kubernetes ConfigMap without warnings", () =>
    Effect.gen(function* () {
      const { follow, configs, warnings, folder } = yield* setUp({ "..1/a.yaml": yaml("a", "{ n: 1 }") })
      symlinkSync("..1", join(folder, "..data"))
      symlinkSync("..data/a.yaml", join(folder, "a.yaml"))
      yield* follow
      for (const n of [2, 3]) {
        mkdirSync(join(folder, `..${n}`))
        writeFileSync(join(folder, `..${n}/a.yaml`), yaml("a", `{ n: ${n} }`))
        symlinkSync(`..${n}`, join(folder, "..data_tmp"))
        renameSync(join(folder, "..data_tmp"), join(folder, "..data"))
        yield* waitFor("the update is applied", configs, ({ a }) => a?.["n"] === n)
        rmSync(join(folder, `..${n - 1}`), { recursive: true })
      }
      assert.deepStrictEqual(warnings, [])
    }),
  )
})

describe("a // comment in a YAML expression", () => {
  /** The warnings of a check. With `storedPredicate`, the monitor exists already. */
  const check = Effect.fnUntraced(function* (fields: string, storedPredicate?: string) {
    const directory = yield* temporaryFolder
    yield* writeFiles(directory, {
      "networks/n.yaml": "id: n\nmodule: scripted\nconfig: {}\n",
      "monitors/m.yaml": `id: m\nnetwork: n\nselector: { name: Transfer }\nsinks: []\n${fields}\n`,
    })
    const stored = { id: "m", network: "n", selector: { name: "Transfer" }, sinks: [] }
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(new ScriptedFeed())],
      resources: {
        networks: [{ id: "n", module: "scripted", config: {} }],
        monitors: storedPredicate === undefined ? [] : [{ ...stored, predicate: storedPredicate }],
      },
    })
    const warnings: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
    yield* Effect.provide(
      checkSeeds(directory),
      Layer.mergeAll(NodeServices.layer, Layer.succeedContext(runtime), logger),
    )
    assert.lengthOf(yield* resourcesOf(runtime).monitors, 1)
    return warnings.join("\n")
  })

  const sum = "gate:\n  type: sum\n  above: '5'\n  window: 1h\n"
  it.live.each([
    ["predicate", "predicate: >\n  args.value > 1 // large\n  && args.value < 9"],
    ["predicate", "predicate: >-\r\n  args.value > 1 // it's large\r\n  // and\r\n  * 1000\r"],
    ["predicate", "predicate: args.value > 1 // large\n  && args.value < 9"],
    ["predicate", `predicate: 'name != ''a//b'' // large\n  && args.value < 9'`],
    ["predicate", `predicate: "name != \\"a\\" // large\\\n  && args.value < 9"`],
    ["of", `${sum}  of: >\n    args.value // in wei\n    / 1000`],
    ["by", `${sum}  of: args.value\n  by: args.value // sizes\n    / 1000`],
    ["resolves", "gate:\n  type: edge\n  resolves: &low args.value < 1 // low\n    || name == 'x'\npredicate: 'true'"],
  ])("that hides the next line is refused: %s %j", ([key, fields]) =>
    Effect.map(Effect.flip(check(fields!)), ({ message }) =>
      assert.match(message, new RegExp(`m\\.yaml: ${key}: the lines after a // comment .*"${key}: \\|".*\\(line \\d`)),
    ),
  )

  it.live.each([
    "predicate: |\n  args.value > 1 // large\n  && args.value < 9",
    "predicate: >\n  args.value > 1\n  && args.value < 9 // small\n  // enough",
    "predicate: >\n  args.value > 1 // large\n\n  && args.value < 9",
    "predicate: >\n  args.value > 1 // large\n    && args.value < 9",
    `predicate: >\n  name != 'https://a' && name != "\\"//" && name != """a"//"""\n  && args.value < 9`,
    'predicate: "args.value > 1 // large\\n\n  && args.value < 9 // small\n  "',
    "predicate: args.value > 1 // && args.value < 9",
  ])("that hides nothing causes no warning: %j", (fields) => Effect.map(check(fields), assert.isEmpty))

  it.live("is only a warning in a stored monitor, which can still be disabled", () =>
    Effect.gen(function* () {
      const hiding = "predicate: >-\n  args.value > 1 // large\n  * 1000\nenabled: false"
      const warnings = yield* check(hiding, "args.value > 1 // large * 1000")
      assert.include(warnings, "m.yaml: predicate: the lines after a // comment are ignored")
    }),
  )

  it.live("is refused by the API, which gets the lines already joined", () =>
    Effect.gen(function* () {
      const networks = [{ id: "n", module: "scripted", config: {} }]
      const runtime = yield* startRuntime({ plugins: [scriptedSource(new ScriptedFeed())], resources: { networks } })
      const predicate = "args.value > 1 // large && args.value < 9\n"
      const monitor = { id: "m", network: "n", selector: { name: "Transfer" }, predicate, sinks: [] }
      const refused = yield* Effect.flip(resourcesOf(runtime).putMonitor(monitor))
      assert.include(refused.message, "this comment holds a condition")
      const kept = { ...monitor, predicate: `${predicate}&& args.value < 8` }
      assert.include((yield* resourcesOf(runtime).putMonitor(kept)).warning, "this comment holds a condition")
    }),
  )
})
