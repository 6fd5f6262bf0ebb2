import { readdirSync, readFileSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Console, Context, Effect, Layer, Option } from "effect"
import { parse } from "yaml"
import { shellWord } from "../../../core/base/text.ts"
import { seedSchemas } from "../../../core/definitions/seeds/json-schemas.ts"
import type { Resources } from "../../../core/index.ts"
import slack from "../../../plugins/sinks/slack/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { planLines } from "../../../server/cli/commands/apply/plan.ts"
import { runApply } from "../../../server/cli/commands/apply/run.ts"
import { runExport } from "../../../server/cli/commands/export/run.ts"
import { GraphqlServer } from "../../../server/http.ts"
import { UPLOAD_HEADER } from "../../../server/http/upload.ts"
import { fromBundle } from "../../support/bundle/bundled.ts"
import { graphql, graphqlData } from "../../support/graphql.ts"
import { BIN, launchNode, launchProgram, temporaryFolder, writeFiles } from "../../support/process.ts"
import { programPath } from "../../support/programs.ts"
import { resourcesOf, startOver } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { type Choices, choices, isSoak } from "../../support/seed.ts"
import { assertValidSeeds, validatorOf } from "../../support/seed-schemas.ts"
import { serveScopes } from "../access/support.ts"

const validate = validatorOf(seedSchemas([evmRpc, webhook, slack]))

const withEnvironment = (env: Record<string, string>) =>
  Effect.provide(ConfigProvider.layer(ConfigProvider.fromEnv({ env, preserveEmptyStrings: true })))

/** Its networks never start, so nothing is read or sent. */
const serve = Effect.fnUntraced(function* (env: Record<string, string> = {}) {
  const plugins = [scriptedSource(new ScriptedFeed()), evmRpc, webhook, slack]
  const { runtime, storage } = yield* startOver(() => ({}), { plugins, startAfter: Effect.never }).pipe(
    withEnvironment(env),
  )
  const layer = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 })
  const { url } = Context.get(yield* Effect.provideContext(Layer.build(layer), runtime), GraphqlServer)

  /** Runs a command in this process, and parses what it prints. */
  const printed = Effect.fnUntraced(function* <E>(command: Effect.Effect<void, E, NodeServices.NodeServices>) {
    const lines: Array<string> = []
    yield* command.pipe(
      Effect.provideService(Console.Console, { ...console, log: (line: string) => void lines.push(line) }),
      Effect.provide(NodeServices.layer),
      withEnvironment({}),
    )
    return JSON.parse(lines.join("\n"))
  })
  const common = { url: Option.some(url), json: true }
  const flags = { dryRun: false, prune: false, pruneLists: false, yes: false }
  return {
    url,
    runtime,
    storage,
    resources: resourcesOf(runtime),
    exportTo: (directory: string) => printed(runExport({ ...common, directory })),
    apply: (directory: string, over: Partial<typeof flags> = {}) =>
      printed(runApply({ ...common, ...flags, directory, ...over })),
  }
})

const IDS = [
  "a",
  "A",
  "a-b",
  "a_b",
  "a.b",
  "A.B",
  "con",
  "NUL.x",
  "x.",
  "a.json",
  "1e3",
  "0x10",
  "null",
  "kustomization",
]
const TEXTS = [
  ["plain", "0x00Ab", "1.10", "1e3", "007", "true", "~", "<<", "a: b", "# c", "- d", "'", '"', "a, b", "é 🙂"],
  ["*e", "&f", "!g", "{ h }", "N/A", "address", "12345678901234567890", "// i", "\u2028j\u0085k", "\ufeffl", "---"],
].flat()
const SECRET = "s3cr3t"

const fill = Effect.fnUntraced(function* (resources: Resources["Service"], { between, chance }: Choices) {
  const one = <A>(all: ReadonlyArray<A>): A => all[between(0, all.length - 1)]!
  const some = <A>(all: ReadonlyArray<A>): Array<A> => [...new Set([one(all), ...all.filter(() => chance(0.3))])]
  const maybe = (fields: object) => Object.fromEntries(Object.entries(fields).filter(() => chance(0.5)))
  const secret = () => `${SECRET}-${between(0, 1e9)}`
  const url = () => `http://127.0.0.1:1/${secret()}`
  const networks = some(IDS)
  for (const id of networks) {
    yield* resources.putNetwork({
      id,
      module: "evm-rpc",
      config: { chain_id: 1, urls: [url(), "http://127.0.0.1:1", url()] },
      ...maybe({ journalDepth: between(1, 99), names: { [`0x${"12".repeat(20)}`]: one(TEXTS) } }),
    })
  }
  const sinks = some(IDS)
  for (const id of sinks) {
    yield* resources.putSink({
      id,
      ...(chance(0.5)
        ? { module: "slack", config: { url: url() } }
        : { module: "webhook", config: { url: url(), headers: { "x-key": secret(), x_key: secret(), y: "env:SET" } } }),
      ...maybe({ buffer: one(["MEMORY", "DURABLE"]), retry: { maxAttempts: between(7, 9) }, throttle: {} }),
      ...maybe({ aggregate: { maxBatch: 5 }, concurrency: between(1, 2) }),
    })
  }
  for (const id of some(IDS)) {
    const values = one([[], some(TEXTS).filter((text) => !text.includes("\u0085")), [`0x${"ab".repeat(20)}`]])
    yield* resources.putList({ id, values: [...values, "removed"] })
    yield* resources.changeList(id, { remove: ["removed"] })
  }
  const gates = [
    { type: "threshold", count: 2, windowMs: 1000 },
    { type: "max_once", windowMs: 5, by: "args.to" },
    { type: "sum", of: "args.value", above: "100000000000000000000", window: "1h" },
    { type: "absence", window: "25h" },
  ]
  for (const id of some(IDS)) {
    yield* resources.putMonitor({
      id,
      network: one(networks),
      selector: { kind: "event", address: [`0x${"01".repeat(20)}`], event: "event T(address to, uint256 value)" },
      ...maybe({ sinks: one([[], some(sinks)]), enabled: chance(0.5), gate: one(gates), severity: "critical" }),
      ...maybe({ predicate: one(["args.value > 1", " // why\r\n  args.value > 2\n\n", "!(args.value > 3) "]) }),
      ...maybe({ title: one(TEXTS), labels: { [one(["team", "<<", "1.10"])]: one(TEXTS) } }),
      ...maybe({ message: `${one(["", " ", "\n", "\t"])}${one(TEXTS)}${one(["", "\n", " \n\n", "\r"])}` }),
    })
  }
  for (const id of some(IDS)) {
    const match = maybe({ severity: ["info"], labels: { team: one(TEXTS) }, networks: some(networks) })
    yield* resources.putRoute({ id, match, sinks: some(sinks) })
    yield* resources.putSilence({ id, match, until: "2999-01-01T01:00:00+01:00", ...maybe({ comment: one(TEXTS) }) })
  }
})

/** All stored definitions and members, with the references to these variables resolved. */
const contentOf = Effect.fnUntraced(function* (
  { storage, resources }: Effect.Success<ReturnType<typeof serve>>,
  env: Record<string, string> = {},
) {
  const { networks, sinks, monitors, routes, silences } = yield* storage.resources
  const all = { networks, sinks, monitors, routes, silences }
  const definitions = Object.entries(all).map(([kind, stored]) => [kind, stored.map((one) => one.definition)])
  const lists = Object.fromEntries((yield* resources.lists).map(({ id, values }) => [id, values()]))
  return JSON.parse(JSON.stringify({ ...Object.fromEntries(definitions), lists }), (_, value) =>
    typeof value === "string" && value.startsWith("env:") ? (env[value.slice(4)] ?? value) : value,
  )
})

const network = { id: "n", module: "scripted", config: { key: SECRET } }
const monitor = (id: string) => ({ id, network: "n", selector: { name: "Transfer" }, sinks: [] })

describe("export, then apply to an empty server", () => {
  it.live.each(Array.from({ length: isSoak ? 200 : 5 }, (_, i) => i))("gives equal resources: %i", (round) =>
    Effect.gen(function* () {
      const [source, directory] = [yield* serve({ SET: "set" }), yield* temporaryFolder]
      yield* fill(source.resources, choices(round))
      const expected = yield* contentOf(source)
      const { files, variables } = yield* source.exportTo(directory)
      assertValidSeeds(validate, directory)
      assert.strictEqual(new Set(files.map(({ path }: any) => path.toLowerCase())).size, files.length)
      for (const { path } of files) {
        assert.notMatch(path, /\/(con|nul)\./i)
        assert.notInclude(readFileSync(join(directory, path), "utf8"), SECRET)
      }
      const env: Record<string, string> = {}
      for (const { name, kind, id, path } of variables) {
        const definition = expected[`${kind}s`].find((one: any) => one.id === id)
        env[name] = path.split(".").reduce((value: any, key: string) => value[key], definition)
      }

      const target = yield* serve({ ...env, SET: "set" })
      const foretold = yield* target.apply(directory, { dryRun: true })
      assert.lengthOf(foretold.changes, files.length)
      assert.deepStrictEqual(yield* target.apply(directory), { ...foretold, applied: true })
      assert.deepStrictEqual(yield* contentOf(target, env), expected)

      const version = yield* target.storage.resourcesVersion
      assert.isEmpty((yield* target.apply(directory, { prune: true, pruneLists: true })).changes)
      assert.strictEqual(yield* target.storage.resourcesVersion, version)
    }),
  )

  it.live("carries more than one request or result may hold", () =>
    Effect.gen(function* () {
      const [source, target, directory] = [yield* serve(), yield* serve(), yield* temporaryFolder]
      const values = Array.from({ length: 30_000 }, (_, i) => `0x${i.toString(16).padStart(40, "0")}`)
      yield* source.resources.putList({ id: "many", values })
      yield* source.resources.putNetwork({ ...network, config: {} })
      for (const id of ["a", "b", "c"])
        yield* source.resources.putMonitor({ ...monitor(id), selector: { name: "x".repeat(4_100_000) } })
      yield* source.exportTo(directory)
      yield* target.apply(directory)
      assert.deepStrictEqual(yield* contentOf(target), yield* contentOf(source))

      const { exportSeeds } = yield* Effect.promise(() => graphqlData(source.url, "{ exportSeeds { next } }"))
      yield* source.resources.deleteMonitor("a")
      const next = `{ exportSeeds(after: "${exportSeeds.next}") { next } }`
      assert.strictEqual(
        (yield* Effect.promise(() => graphql(source.url, next))).errors[0]!.extensions!.code,
        "CONFLICT",
      )
    }),
  )
})

describe("export, then apply to the same server", () => {
  const config = { url: `http://127.0.0.1:1/${SECRET}`, headers: { "x.key": SECRET } }
  const exported = { url: "env:SINK_S__URL", headers: { "x.key": "env:SINK_S__HEADERS_X_KEY" } }
  const applying = Effect.fnUntraced(function* (edit: object, env: Record<string, string> = {}) {
    const [server, directory] = [yield* serve(env), yield* temporaryFolder]
    yield* server.resources.putSink({ id: "s", module: "webhook", config })
    yield* writeFiles(directory, { "sinks/s.json": { id: "s", module: "webhook", config: { ...exported, ...edit } } })
    assert.notInclude(JSON.stringify(yield* server.apply(directory)), SECRET)
    return (yield* contentOf(server)).sinks[0].config
  })

  it.live("changes nothing", () =>
    Effect.gen(function* () {
      const [server, directory] = [yield* serve({ SET: "set" }), yield* temporaryFolder]
      yield* fill(server.resources, choices(0))
      const expected = yield* contentOf(server)
      yield* server.exportTo(directory)
      const { changes } = yield* server.apply(directory)
      assert.isEmpty(changes.filter(({ kind }: any) => kind !== "LIST"))
      assert.deepStrictEqual(yield* contentOf(server), expected)
    }),
  )

  it.live("keeps the secrets of an edited sink, unless their variables are set", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* applying({ timeout_ms: 5 }), { ...config, timeout_ms: 5 })
      assert.deepStrictEqual(yield* applying({}, { SINK_S__HEADERS_X_KEY: "new" }), { ...exported, url: config.url })
    }),
  )

  it.live("carries no secret to another receiver", () =>
    Effect.gen(function* () {
      const url = "http://127.0.0.1:2/other"
      for (const moved of [
        applying({ url }),
        applying({}, { SINK_S__URL: url }),
        applying({ url: undefined, url_secret: "env:OTHER" }, { OTHER: url }),
      ])
        assert.match((yield* Effect.flip(moved)).message, /config\.headers: .*not kept, because config\.url/)
      const copied = applying({ url, headers: { stolen: exported.url } })
      assert.include((yield* Effect.flip(copied)).message, "SINK_S__URL is not set")
    }),
  )
})

describe("the commands", () => {
  it.live("show old and new values, but no secret", () =>
    Effect.gen(function* () {
      const [{ apply }, directory] = [yield* serve(), yield* temporaryFolder]
      const address = (i: number) => `0x${String(i).padStart(40, "0")}`
      const version = (n: number) =>
        writeFiles(directory, {
          "networks/n.json": {
            id: "n",
            module: "evm-rpc",
            config: { chain_id: 1, url: `http://127.0.0.1:${n}/${SECRET}` },
          },
          "lists/l.txt": `a\nb${n}`,
          "monitors/m.json": {
            ...monitor("m"),
            selector: { kind: "event", event: "event T(uint8 v)", address: [3, 4, 5, 6, n, 7, 8, 9].map(address) },
            predicate: `args.v > ${n}`,
            message: `${"x".repeat(900)}${n}`,
            ...(n === 2 && { severity: "info" }),
          },
        })
      yield* Effect.andThen(version(1), apply(directory))
      const plan = yield* Effect.andThen(version(2), apply(directory, { dryRun: true }))
      assert.sameMembers(
        planLines(plan)
          .filter((line) => line.startsWith(" "))
          .map((line) => line.trim().replaceAll(/x{9,}/g, "x")),
        [
          'config.url: "http://127.0.0.1:1/***" -> "http://127.0.0.1:2/***"',
          `selector.address: ["${address(1)}"] and 7 unchanged -> ["${address(2)}"] and 7 unchanged`,
          'predicate: "args.v > 1" -> "args.v > 2"',
          'message: …x1" -> …x2"',
          'severity: (not set) -> "info"',
          'values: ["b1"] and 1 unchanged -> ["b2"] and 1 unchanged',
        ],
      )
    }),
  )

  it.live("refuse a file, and a directory whose seeds would all be overlooked", () =>
    Effect.gen(function* () {
      const [{ apply }, root] = [yield* serve(), yield* temporaryFolder]
      yield* writeFiles(root, { "seeds/monitors/m.json": monitor("m"), "empty/README.md": "" })
      const refusal = (path: string) => Effect.map(Effect.flip(apply(join(root, path))), ({ message }) => message)
      for (const path of ["seeds/monitors", "seeds/monitors/", ".", "seeds/monitors/m.json"])
        assert.include(yield* refusal(path), `the seeds directory is probably ${join(root, "seeds")}`)
      assert.include(yield* refusal("seeds/monitors/m.json"), "it is a file")
      assert.isEmpty((yield* apply(join(root, "empty"))).changes)
    }),
  )

  it.live("write no file beside other seeds, and prune nothing because of a file that is not read", () =>
    Effect.gen(function* () {
      const [{ apply, exportTo, resources }, root] = [yield* serve(), yield* temporaryFolder]
      const folder = (name: string, files: Record<string, unknown>) =>
        Effect.as(writeFiles(join(root, name), { "networks/n.json": network, ...files }), join(root, name))
      const refusal = (directory: string) =>
        Effect.map(Effect.flip(apply(directory, { prune: true, yes: true })), ({ message }) => message)
      const whole = yield* folder("whole", { "monitors/m.json": monitor("m") })
      yield* apply(whole)
      assert.include((yield* Effect.flip(exportTo(whole))).message, "n.json exists already")
      assert.deepStrictEqual(readdirSync(join(whole, "networks")), ["n.json"])

      assert.include(yield* refusal(join(root, "missing")), "it does not exist")
      for (const path of ["monitor/m.json", "monitors/team/m.json", "monitors/m.json.bak", "m.json"]) {
        const directory = yield* folder(path.replaceAll("/", "-"), { [path]: monitor("m") })
        assert.include(yield* refusal(directory), "is ignored, so pruning may delete")
      }
      const linked = yield* folder("linked", {})
      symlinkSync(join(root, "missing"), join(linked, "monitors"))
      assert.include(yield* refusal(linked), "monitors: is ignored")
      assert.include(yield* refusal(yield* folder("unreadable", { "monitors/m.json/x": "" })), "cannot be read")
      assert.lengthOf(yield* resources.monitors, 1)

      yield* apply(yield* folder("documented", { "README.md": "Our monitors" }), { prune: true, yes: true })
      assert.isEmpty(yield* resources.monitors)
    }),
  )

  it.live("read ABI files on the client", () =>
    Effect.gen(function* () {
      const [{ apply, resources }, directory] = [yield* serve(), yield* temporaryFolder]
      const selector = { kind: "event", abi: { file: "out/Vault.json" } }
      yield* writeFiles(directory, {
        "networks/n.json": { id: "n", module: "evm-rpc", config: { chain_id: 1, url: "http://127.0.0.1:1" } },
        "monitors/m.json": { ...monitor("m"), selector },
      })
      assert.include((yield* Effect.flip(apply(directory))).message, '"out/Vault.json" does not exist')
      yield* writeFiles(directory, { "out/Vault.json": { abi: ["event Paid(uint256 value)"] } })
      assert.isEmpty((yield* apply(directory)).warnings)
      assert.deepStrictEqual((yield* resources.monitors)[0]!.selector["abi"], ["event Paid(uint256 value)"])
    }),
  )

  it.live("ask before they delete, and apply nothing if the server changed meanwhile", () =>
    Effect.gen(function* () {
      const [{ url, resources }, cwd] = [yield* serve(), yield* temporaryFolder]
      yield* resources.putNetwork(network)
      yield* resources.putMonitor(monitor("old"))
      yield* writeFiles(cwd, {
        "networks/n.json": { ...network, config: { key: `new ${SECRET}` } },
        "lists/names.txt": "a\nb\n",
      })
      const args = [BIN, "apply", ".", "--prune", "--url", url]
      const piped = yield* launchNode(args, { cwd, env: {} })
      assert.strictEqual(yield* piped.ended, 1)
      assert.deepStrictEqual(piped.output, {
        stdout:
          "~ network n: config.key\n+ list names: adds 2 values\n- monitor old\n" +
          "warning: the folder has no monitors, so pruning deletes them all and nothing is watched any more\n" +
          "" +
          "1 to create, 1 to change, 1 to delete, 0 unchanged\n",
        stderr: "blockwatcher: nothing was changed: pass --yes to confirm the deletion of 1 resource\n",
      })

      const confirmAfter = Effect.fnUntraced(function* (meanwhile: Effect.Effect<unknown, unknown>) {
        const command = `stty cols 120 rows 40; exec ${[process.execPath, ...fromBundle(), ...args].map(shellWord).join(" ")}`
        const options = { cwd, env: { TERM: "xterm" }, hasInput: true }
        const terminal = yield* launchProgram([programPath("script"), "-qec", command, "/dev/null"], options)
        yield* terminal.waitUntil("it asks", () => terminal.output.stdout.includes("Delete "))
        yield* meanwhile
        yield* terminal.type("y")
        return { code: yield* terminal.ended, text: terminal.output.stdout }
      })
      const late = yield* confirmAfter(resources.putMonitor(monitor("new")))
      assert.strictEqual(late.code, 1)
      assert.include(late.text, "\u001b[31m- monitor old")
      assert.include(late.text, "changed since the plan was made")
      assert.isEmpty(yield* resources.lists)
      assert.include((yield* confirmAfter(Effect.void)).text, "1 created, 1 changed, 2 deleted")
      assert.isEmpty(yield* resources.monitors)
    }),
  )
})

describe("a seed with a secret in the wrong place", () => {
  it.live("is refused without quoting it", () =>
    Effect.gen(function* () {
      const { resources } = yield* serve()
      const url = `http://127.0.0.1:1/${SECRET}`
      const refusal = (text: string) =>
        Effect.flip(resources.applySeeds([{ kind: "sink", path: "s.yaml", text: `id: s\nmodule: webhook\n${text}` }]))
      for (const text of [
        ...[":", "=", " "].flatMap((sign) => [`config: { url${sign}${url} }`, `config: { token${sign}${SECRET} }`]),
        `config: { ${url} }`,
        `config: { ${SECRET} }`,
        `config: { url: http://127.0.0.1:1/?keys=a,${SECRET} }`,
        `config: { headers: { Authorization Bearer ${SECRET} } }`,
        `config: { headers: { key: a,${SECRET} } }`,
        `config: { timeout_ms: 5 token:${SECRET} }`,
        `config: { url: "\\U${SECRET}" }`,
        `retry: { url:${url} }`,
        `  url:${url}`,
        `...\n%${SECRET}\n---`,
      ])
        assert.notInclude((yield* refusal(text)).message, SECRET)
      assert.match((yield* refusal(`config: { url:${url} }`)).message, /url:\*\*\*: .*space after the colon \(line 3/)
    }),
  )
})

describe("GraphQL", () => {
  it.live("takes a large request only from an admin who announces it", () =>
    Effect.gen(function* () {
      const url = yield* Effect.provideContext(serveScopes, (yield* serve()).runtime)
      const statusOf = (scope: string, headers: Record<string, string>) =>
        Effect.promise(async () => {
          const authorization = `Bearer ${scope}-token`
          return (await graphql(url, "{ __typename }", { rest: "x".repeat(1_000_000) }, { ...headers, authorization }))
            .status
        })
      const upload = { [UPLOAD_HEADER]: "seeds" }
      assert.deepStrictEqual(
        [yield* statusOf("admin", upload), yield* statusOf("admin", {}), yield* statusOf("operate", upload)],
        [200, 413, 413],
      )
    }),
  )

  it.live("shows the seed file and the YAML of a resource, and the YAML of a draft", () =>
    Effect.gen(function* () {
      const [{ url, apply, resources }, directory] = [yield* serve(), yield* temporaryFolder]
      yield* writeFiles(directory, { "networks/all.json": [network], "lists/l.txt": "a\n" })
      yield* apply(directory)
      yield* resources.putMonitor(monitor("m"))
      const query = `{
        networks { seed } monitors { seed } lists { seed }
        network: seedYaml(kind: NETWORK, id: "n")
        list: seedYaml(kind: LIST, id: "l")
        draft: monitorSeedYaml(input: {
          id: "d", network: "n", severity: CRITICAL, selector: { name: "T" }, gate: { type: MAX_ONCE, windowMs: 5 }
        })
      }`
      const { draft, ...data } = yield* Effect.promise(() => graphqlData(url, query))
      assert.deepStrictEqual(data, {
        networks: [{ seed: "networks/all.json" }],
        monitors: [{ seed: null }],
        lists: [{ seed: "lists/l.txt" }],
        network: "id: n\nmodule: scripted\nconfig:\n  key: env:NETWORK_N__KEY\n",
        list: "id: l\nvalues: [a]\n",
      })
      assert.deepInclude(parse(draft), { severity: "critical", gate: { type: "max_once", window_ms: 5, by: null } })
      yield* writeFiles(directory, { "monitors/d.yaml": draft })
      assert.lengthOf((yield* apply(directory)).changes, 1)
    }),
  )
})
