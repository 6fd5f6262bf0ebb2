import { execFile } from "node:child_process"
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import type { SinkPlugin } from "../../../core/plugin/contract/sink.ts"
import { loadDirectory, type LoadedEntry } from "../../../core/plugin/loader.ts"

const write = (root: string, files: Readonly<Record<string, string>>): void => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
}

const directory = (files: Readonly<Record<string, string>>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const root = realpathSync(mkdtempSync(join(tmpdir(), "blockwatcher-plugins-")))
      write(root, files)
      return root
    }),
    (root) => Effect.sync(() => rmSync(root, { recursive: true })),
  )

const sink = (name: string, extra = ""): string => `
import { Effect, Schema } from "effect"
import { SinkPlugin } from "blockwatcher/plugin"
${extra}
export default SinkPlugin.make({
  name: ${JSON.stringify(name)},
  config: Schema.Struct({}),
  make: () => Effect.succeed({ deliver: () => Effect.void, timeoutMs: 1000 }),
})
`

const plain = (name: string): string =>
  sink(name).replace(
    /^import .* from "blockwatcher\/plugin"$/m,
    "const SinkPlugin = { make: (d) => ({ kind: 'sink', sensitive: [], ...d }) }",
  )

const load = (path: string) => loadDirectory(path, "20 seconds")

const outcome = ({ name, plugin }: LoadedEntry): string => ("reason" in plugin ? `${name}: ${plugin.reason}` : name)

const reasonOf = (entries: ReadonlyArray<LoadedEntry>, file: string): string => {
  const entry = entries.find(({ source }) => source.endsWith(file))
  assert.isDefined(entry)
  assert.isTrue("reason" in entry.plugin, `${file} should not load`)
  return "reason" in entry.plugin ? entry.plugin.reason : ""
}

describe("a plugin directory", () => {
  it.live("loads files of every kind and folders, without any package.json or node_modules", () =>
    Effect.gen(function* () {
      const root = yield* directory({
        "a.ts": sink("typed", "const n: number = 1\nvoid n"),
        "b.js": sink("script"),
        "c.mjs": sink("module"),
        "d/index.ts": `import name from "./name.ts"\n${sink("x").replace('"x"', "name")}`,
        "d/name.ts": `export default "folder" as string`,
        "e/index.js": sink("script-folder"),
        "f/package.json": JSON.stringify({ exports: { ".": { types: "./x.d.ts", default: "./lib/main.ts" } } }),
        "f/lib/main.ts": sink("exported"),
        "g/package.json": JSON.stringify({ main: "entry.cjs" }),
        "g/entry.cjs": `
          const { Effect, Schema } = require("effect")
          const { SinkPlugin } = require("blockwatcher/plugin")
          module.exports = SinkPlugin.make({ name: "required", config: Schema.Struct({}), make: () => Effect.never })`,
        "README.md": "text",
        "_shared/helper.ts": "throw new Error('not a plugin')",
        ".hidden.ts": "throw new Error('not a plugin')",
        "types.d.ts": "export {}",
        "node_modules/x/index.js": "throw new Error('not a plugin')",
      })
      assert.deepStrictEqual((yield* load(root)).map(outcome), [
        "typed",
        "script",
        "module",
        "folder",
        "script-folder",
        "exported",
        "required",
      ])
    }),
  )

  it.live("neither runs nor lists tests and the configs of development tools", () =>
    Effect.gen(function* () {
      const runs = `throw new Error("it ran")`
      const test = `import { test } from "node:test"\n${runs}`
      const root = yield* directory({
        "mine.ts": sink("mine"),
        "mine.test.ts": test,
        "mine.integration.test.js": runs,
        "mine.spec.mjs": runs,
        "mine.test.mts": test,
        "mine.spec.cjs": runs,
        "mine.test-d.ts": runs,
        "mine.bench.ts": runs,
        "mine_test.ts": test,
        "mine-test.js": `const { it } = require("mocha")\n${runs}`,
        "test-mine.ts": `import { it } from "@effect/vitest"\n${runs}`,
        "test.ts": test,
        "fixture.test.ts": `${test}\nconst fixture = "export default {}"`,
        "__tests__/mine.ts": test,
        "test/mine.ts": test,
        "tests/index.ts": `import "./mine.ts"`,
        "tests/mine.ts": test,
        "coverage/index.html": "",
        "vitest.config.ts": `import { defineConfig } from "vitest/config"\nexport default defineConfig({})`,
        "vitest.e2e.config.mts": "export default {}",
        "vitest.setup.ts": runs,
        "jest.config.cjs": "module.exports = {}",
        "eslint.config.js": "export default []",
      })
      assert.deepStrictEqual((yield* load(root)).map(outcome), ["mine"])
    }),
  )

  it.live("loads a plugin whose name only looks like that of a test or a config, and reports a broken one", () =>
    Effect.gen(function* () {
      const root = yield* directory({
        "_shared/sink.ts": sink("re-exported"),
        "a.test.ts": sink("a"),
        "b.spec.js": sink("b").replace("export default", "const b =") + ";export{b as default};",
        "c.test.mjs": `export { default } from "./_shared/sink.ts"`,
        "d.test/index.ts": sink("d"),
        "d.test/index.test.ts": `import "node:test"`,
        "e.config.ts": plain("e"),
        "test/package.json": JSON.stringify({ main: "entry.cjs" }),
        "test/entry.cjs": `module.exports = require("../_shared/sink.ts").default`,
        "test-sink.ts": sink("f").replace("export default", ""),
        "tests/index.ts": `import name from "./missing.ts"\n${sink("g")}`,
        "vite.config.ts": sink("h"),
      })
      const entries = yield* load(root)
      assert.deepStrictEqual(
        entries.flatMap(({ name, plugin }) => ("reason" in plugin ? [] : [name])),
        ["a", "b", "re-exported", "d", "e", "re-exported", "h"],
      )
      assert.include(reasonOf(entries, "test-sink.ts"), "no default export")
      assert.include(reasonOf(entries, "tests"), "missing.ts")
    }),
  )

  it.live("gives plugins the runtime's own modules, whatever copies they bring", () =>
    Effect.gen(function* () {
      const same = `
import * as E from "effect"
import * as S from "effect/Schema"
import { NodeHttpClient } from "@effect/platform-node"
import { isAddress } from "viem"
import { egressKey } from "third-party"
import { Egress } from "blockwatcher/plugin"
`
      const root = yield* directory({
        "one.ts": sink("one", same).replace(
          "config: Schema.Struct({})",
          "config: Schema.Struct({}).annotate({ identity: { E, S, NodeHttpClient, isAddress, third: egressKey, Egress } })",
        ),
        "node_modules/effect/package.json": JSON.stringify({ name: "effect", exports: "./index.js", type: "module" }),
        "node_modules/effect/index.js": "export const Effect = 'wrong copy', Schema = {}",
        "node_modules/third-party/package.json": JSON.stringify({
          exports: "./index.js",
          type: "module",
          peerDependencies: { blockwatcher: "*" },
        }),
        "node_modules/third-party/index.js": `import { Effect } from "effect"; export const egressKey = Effect`,
      })
      const [entry] = yield* load(root)
      assert.isDefined(entry)
      assert.strictEqual(outcome(entry), "one")
      const identity = (entry.plugin as SinkPlugin).config.ast.annotations!["identity"] as Record<string, any>
      assert.strictEqual(identity["E"].Schema, Schema)
      assert.strictEqual(identity["E"].Effect.gen, Effect.gen)
      assert.strictEqual(identity["S"].Struct, Schema.Struct)
      assert.strictEqual(identity["third"].gen, Effect.gen)
      assert.strictEqual(identity["Egress"].key, "blockwatcher/Egress")
      assert.isTrue(identity["isAddress"]("0x0000000000000000000000000000000000000001"))
    }),
  )

  it.live("gives an installed library what npm installed for it, and an installed plugin the runtime's modules", () =>
    Effect.gen(function* () {
      const installed = (folder: string, files: Record<string, string>, type = "module") =>
        Object.entries({ "package.json": JSON.stringify({ type, exports: "./index.js" }), ...files }).map(
          ([name, text]) => [`node_modules/${folder}/${name}`, text],
        )
      const root = yield* directory({
        ...Object.fromEntries([
          ...installed("effect", { "index.js": `export const Effect = "Effect 3"` }),
          ...installed("@sdk/prices", { "index.js": `export { Effect } from "effect"; export * from "viem"` }),
          ...installed("@sdk/prices/node_modules/viem", { "index.js": `export const isAddress = "viem 1"` }),
          ...installed("@sdk/old", { "index.js": `exports.required = require("effect").Effect` }, "commonjs"),
          ...installed("lacks-viem", { "index.js": `export { isHex } from "viem"` }),
          ...installed("a-plugin", {
            "index.js": sink("installed", `import { helper } from "./helper.js"`).replace(
              "Schema.Struct({})",
              "Schema.Struct({}).annotate({ identity: [Effect.gen, helper.gen] })",
            ),
            "helper.js": `export { Effect as helper } from "effect"`,
          }),
        ]),
        "installed.js": `export { default } from "a-plugin"`,
        "own.js": sink(
          "own",
          `import * as prices from "@sdk/prices"; import { required } from "@sdk/old"; import { isHex } from "lacks-viem"`,
        ).replace(
          "Schema.Struct({})",
          `Schema.Struct({}).annotate({ identity: [prices.Effect, prices.isAddress, required, isHex("0x")] })`,
        ),
      })
      const entries = yield* load(root)
      assert.deepStrictEqual(entries.map(outcome), ["installed", "own"])
      assert.deepStrictEqual<unknown>(
        entries.map(({ plugin }) => (plugin as SinkPlugin).config.ast.annotations!["identity"]),
        [
          [Effect.gen, Effect.gen],
          ["Effect 3", "viem 1", "Effect 3", true],
        ],
      )
    }),
  )

  it.live("gives a plugin's package that is linked from a folder the runtime's modules", () =>
    Effect.gen(function* () {
      const linked = yield* directory({
        "package.json": JSON.stringify({ name: "a-plugin", type: "module", exports: "./lib/index.js" }),
        "lib/index.js": sink("linked", `import "../helper.js"`),
        "helper.js": `export { Effect } from "effect"`,
      })
      const root = yield* directory({ "linked.js": `export { default } from "a-plugin"`, "node_modules/.keep": "" })
      symlinkSync(linked, join(root, "node_modules/a-plugin"))
      assert.deepStrictEqual((yield* load(root)).map(outcome), ["linked"])
    }),
  )

  it.live("follows symlinks to files and folders elsewhere", () =>
    Effect.gen(function* () {
      const elsewhere = yield* directory({ "file.ts": sink("linked-file"), "folder/index.ts": sink("linked-folder") })
      const root = yield* directory({})
      symlinkSync(join(elsewhere, "file.ts"), join(root, "file.ts"))
      symlinkSync(join(elsewhere, "folder"), join(root, "folder"))
      symlinkSync(join(elsewhere, "nowhere.ts"), join(root, "dangling.ts"))
      const link = `${root}-link`
      yield* Effect.acquireRelease(
        Effect.sync(() => symlinkSync(root, link)),
        () => Effect.sync(() => rmSync(link)),
      )
      const [dangling, ...rest] = (yield* load(link)).map(outcome)
      assert.match(dangling ?? "", /^dangling: cannot be read: .*ENOENT/)
      assert.deepStrictEqual(rest, ["linked-file", "linked-folder"])
    }),
  )

  it.live("says for each that fails what is wrong and where, and loads the others", () =>
    Effect.gen(function* () {
      const root = yield* directory({
        "good.ts": sink("good"),
        "typescript.ts": "const x = 1\n\nconst y = = 2\n",
        "javascript.mjs": "export const a = 1\n\nexport default { a: , }\n",
        "deep/index.js": `import "./bad.js"`,
        "deep/bad.js": "export const b = 1\nexport const b = 2",
        "enum.ts": "enum A { x }\nexport default A",
        "throws.ts": "const f = () => {\n  throw new Error('no licence')\n}\nf()\n",
        "text.ts": "throw 'a text'",
        "missing.ts": `import x from "not-there"\nexport default x`,
        "server.ts": `import x from "blockwatcher/server"\nexport default x`,
        "empty.ts": "export const a = 1",
        "function.ts": "export default () => 1",
        "kind.ts": "export default { name: 'x' }",
        "half.ts": "export default { kind: 'source', name: 'a b', config: 1, sensitive: 'url', fixed: [], make: 1 }",
        "folder/readme.txt": "",
        "wrong-main/package.json": JSON.stringify({ main: "gone.js" }),
        "wrong-json/package.json": "{",
        "other.mts": "",
      })
      const entries = yield* load(root)
      const reason = (file: string) => reasonOf(entries, file)
      assert.strictEqual(entries.filter(({ plugin }) => !("reason" in plugin)).length, 1)
      assert.strictEqual(reason("typescript.ts"), `SyntaxError: Expression expected (${root}/typescript.ts:3)`)
      assert.strictEqual(reason("javascript.mjs"), `SyntaxError: Unexpected token ',' (${root}/javascript.mjs:3)`)
      assert.match(reason("deep"), /'b' has already been declared \(.*\/deep\/bad\.js:2\)$/)
      assert.match(reason("enum.ts"), /enum is not supported.*enum\.ts:1\)$/)
      assert.strictEqual(reason("throws.ts"), `Error: no licence (${root}/throws.ts:2)`)
      assert.strictEqual(reason("text.ts"), `the import threw "a text", not an Error`)
      assert.match(reason("missing.ts"), /Cannot find package 'not-there' imported from .*missing\.ts/)
      assert.match(reason("server.ts"), /cannot import "blockwatcher\/server": use "blockwatcher\/plugin"/)
      assert.match(reason("empty.ts"), /no default export; it must be what SourcePlugin\.make/)
      assert.match(reason("function.ts"), /the default export is a function/)
      assert.match(reason("kind.ts"), /no kind "source" or "sink"/)
      for (const field of ["name", "config", "sensitive", "make", "selector", "describe", "address"])
        assert.match(reason("half.ts"), new RegExp(`[:;] ${field} must `))
      assert.notMatch(reason("half.ts"), /fixed/)
      assert.match(reason("folder"), /no index\.ts, index\.js, index\.mjs and no package\.json/)
      assert.match(reason("wrong-main"), /"gone\.js".*no such file/)
      assert.match(reason("wrong-json"), /package\.json is not readable/)
      assert.match(reason("other.mts"), /ends in \.ts, \.js or \.mjs, not in \.mts/)
    }),
  )

  it.live("gives up an import that never ends", () =>
    Effect.gen(function* () {
      const root = yield* directory({ "stuck.ts": "await new Promise(() => {})", "good.mjs": plain("good") })
      const entries = yield* loadDirectory(root, "3 seconds")
      assert.deepStrictEqual(
        entries.map(({ name }) => name),
        ["good", "stuck"],
      )
      assert.match(reasonOf(entries, "stuck.ts"), /did not end in time/)
    }),
  )

  it.live("reports a directory that cannot be read", () =>
    Effect.gen(function* () {
      const [entry] = yield* load("/nowhere/at-all")
      assert.isDefined(entry)
      assert.match(outcome(entry), /^\/nowhere\/at-all: the plugin directory cannot be read: ENOENT/)
    }),
  )

  it.live("works in a process of node itself, and prints no warnings", () =>
    Effect.gen(function* () {
      const loader = new URL("../../../core/plugin/loader.ts", import.meta.url).href
      const root = yield* directory({ "plugins/a.ts": sink("a"), "plugins/own/index.ts": sink("own") })
      write(root, {
        // Through symlinks the folders of the program and of the runtime are plugin folders: their imports still work.
        "main.mjs": `
          import { loadDirectory } from ${JSON.stringify(loader)}
          const { Effect } = await import(${JSON.stringify(import.meta.resolve("effect"))})
          const entries = await Effect.runPromise(loadDirectory(process.argv[2], "20 seconds"))
          console.log(JSON.stringify(entries.map((e) => [e.name, e.plugin.reason ?? e.plugin.kind])))`,
        "self.ts": sink("self"),
      })
      symlinkSync(join(root, "self.ts"), join(root, "plugins/self.ts"))
      symlinkSync(fileURLToPath(new URL("contract/error.ts", loader)), join(root, "plugins/0.ts"))
      const { stdout, stderr } = yield* Effect.promise(() =>
        promisify(execFile)(process.execPath, [join(root, "main.mjs"), join(root, "plugins")]),
      )
      const [runtime, ...loaded] = JSON.parse(stdout)
      assert.match(runtime[1], /^the file has no default export/)
      assert.deepStrictEqual(loaded, [
        ["a", "sink"],
        ["own", "sink"],
        ["self", "sink"],
      ])
      assert.strictEqual(stderr, "")
    }),
  )
})
