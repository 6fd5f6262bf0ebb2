import assert from "node:assert/strict"
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { launchNode, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { startNode } from "./chain.ts"
import { seedsWithEveryKey } from "./every-key.ts"
import { recorded, type Release } from "./releases.ts"
import { distinct, keysOf } from "./shapes.ts"

type Variables = Readonly<Record<string, string>>

const readManifest = (root: string): { bin: { blockwatcher: string }; exports: object; scripts: object } =>
  JSON.parse(readFileSync(join(root, "package.json"), "utf8"))

/** The specifiers that a program can import. */
export const entriesOf = (root: string): Array<string> =>
  Object.keys(readManifest(root).exports)
    .filter((path) => !path.endsWith(".json"))
    .map((path) => `blockwatcher${path.slice(1)}`)

const launch = Effect.fnUntraced(function* (root: string, args: ReadonlyArray<string>, env: Variables) {
  return yield* launchNode([join(root, readManifest(root).bin.blockwatcher), ...args], {
    cwd: yield* temporaryFolder,
    env,
  })
})

/** Runs the command of the checkout at `root`, and returns its output. */
export const runCommand = Effect.fnUntraced(function* (
  root: string,
  args: ReadonlyArray<string>,
  env: Variables,
  exitCode: number,
) {
  const { ended, output } = yield* launch(root, args, env)
  assert.equal(yield* ended, exitCode, output.stdout + output.stderr)
  return output.stdout + output.stderr
})

const exportedValues = (root: string) =>
  Effect.promise(async () => {
    const names: Array<string> = []
    for (const entry of entriesOf(root)) {
      for (const [name, value] of Object.entries<object>(await import(entry))) {
        // The members of a Schema or an Effect are Effect's, not this package's.
        const members =
          "ast" in Object(value) || (typeof value === "object" && Effect.isEffect(value)) ? [] : Object.keys(value)
        names.push(`${entry} ${name}`, ...members.map((member) => `${entry} ${name}.${member}`))
      }
    }
    return names
  })

/** The completion script lists every command, flag and choice in one run. */
const commands = Effect.fnUntraced(function* (root: string) {
  const script = yield* runCommand(root, ["--completions", "fish"], {}, 0)
  const found = script.split("\n").flatMap((line) => {
    const path = [...line.matchAll(/(?<!not )__fish_seen_subcommand_from ([\w-]+)/g)].map(([, name]) => name)
    const flag = /' -l ([\w-]+)/.exec(line)?.[1]
    const command = ["blockwatcher", ...path, ...(flag === undefined ? [] : [`--${flag}`])].join(" ")
    const choices = / -r -f -a '([^']*)'$/.exec(line)?.[1]?.split(" ") ?? []
    return [command].concat(choices.map((choice) => `${command} ${choice}`))
  })
  return distinct([...found, ...Object.keys(readManifest(root).scripts).map((name) => `npm run ${name}`)])
})

/** Many metrics appear only after a rare failure, so their names are read from the sources. */
const metricNames = (root: string) =>
  Effect.sync(() => {
    const name = /(?<=")blockwatcher_\w+(?=")/g
    // Tables have the same prefix.
    const files = globSync("{core,plugins,server}/**/*.ts", { cwd: root }).filter(
      (file) => !/\/stor(ag)?e\//.test(file),
    )
    return distinct(files.flatMap((file) => readFileSync(join(root, file), "utf8").match(name) ?? []))
  })

const validVariables = (folder: string, plugins: string, collector: string): Variables => ({
  BLOCKWATCHER_DATABASE_URL: `sqlite:${join(folder, "rows.db")}`,
  BLOCKWATCHER_HOST: "127.0.0.1",
  BLOCKWATCHER_PORT: "0",
  BLOCKWATCHER_API_TOKEN: "a-token-of-the-release",
  BLOCKWATCHER_SEEDS_DIR: join(folder, "seeds"),
  BLOCKWATCHER_PLUGINS_DIR: plugins,
  BLOCKWATCHER_PLUGINS_RELOAD: "false",
  BLOCKWATCHER_ALLOWED_ORIGINS: "https://app.example.com",
  BLOCKWATCHER_HEARTBEAT_URL: `${collector}/heartbeat`,
  BLOCKWATCHER_LOG_LEVEL: "info",
  BLOCKWATCHER_LOG_FORMAT: "logfmt",
  BLOCKWATCHER_SCRIPTS_DIR: folder,
  BLOCKWATCHER_EGRESS_ALLOW: "127.0.0.1/32",
  BLOCKWATCHER_JOURNAL_DEPTH: "100",
  BLOCKWATCHER_FEED_RETENTION: "1000",
  BLOCKWATCHER_AUDIT_RETENTION_DAYS: "30",
  BLOCKWATCHER_PUBLIC_URL: "https://watcher.example.com",
  BLOCKWATCHER_TOKENS_FILE: join(folder, "tokens.json"),
  BLOCKWATCHER_DRAIN_TIMEOUT_MS: "5000",
  OTEL_SDK_DISABLED: "false",
  OTEL_TRACES_EXPORTER: "otlp",
  OTEL_TRACES_SAMPLER: "parentbased_traceidratio",
  OTEL_TRACES_SAMPLER_ARG: "1",
  OTEL_RESOURCE_ATTRIBUTES: "team=payments",
  OTEL_SERVICE_NAME: "released-service",
  OTEL_BSP_SCHEDULE_DELAY: "50",
  OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "100",
  ...Object.fromEntries(
    Object.entries({
      ENDPOINT: collector,
      PROTOCOL: "http/json",
      COMPRESSION: "none",
      HEADERS: "x-key=1",
      TIMEOUT: "5000",
    }).flatMap(([name, value]) => [
      [`OTEL_EXPORTER_OTLP_${name}`, value],
      [`OTEL_EXPORTER_OTLP_TRACES_${name}`, value],
    ]),
  ),
})

/** Valid values of these need PostgreSQL. */
const CLUSTER_VARIABLES = ["ADDRESS", "LISTEN", "SECRET"].map((name) => `BLOCKWATCHER_CLUSTER_${name}`)

/** A variable counts as read when `check` reports a wrong value of it. Warnings about unknown names do not count. */
const variables = Effect.fnUntraced(function* (root: string) {
  const { origin } = yield* startReceiver()
  const names = [...Object.keys(validVariables("", "", origin)), ...CLUSTER_VARIABLES]
  const wrong = Object.fromEntries(names.map((name) => [name, "not valid"]))
  // The other OTEL_ variables are checked only when there is an endpoint.
  const env = { ...wrong, BLOCKWATCHER_API_TOKEN: "", OTEL_EXPORTER_OTLP_ENDPOINT: origin }
  const output = yield* runCommand(root, ["check"], env, 1)
  const words = new Set(output.replaceAll(/^.*is set but.*$/gm, "").split(/\W+/))
  return names.filter((name) => words.has(name))
})

const configKeys = Effect.fnUntraced(function* (root: string, release: Release) {
  const folder = yield* temporaryFolder
  const { url } = yield* startNode([0])
  const seeds = seedsWithEveryKey(release, url)
  cpSync(recorded(release, "seeds-simulated"), join(folder, "seeds"), { recursive: true })
  yield* writeFiles(join(folder, "seeds"), seeds)
  writeFileSync(join(folder, "script.sh"), "#!/bin/sh\n", { mode: 0o755 })
  const env = {
    BLOCKWATCHER_SEEDS_DIR: join(folder, "seeds"),
    BLOCKWATCHER_SCRIPTS_DIR: folder,
    BLOCKWATCHER_DEVNET_URL: url,
    BLOCKWATCHER_DEVNET_URL_2: `${url}/2`,
    BLOCKWATCHER_DEVNET_URL_3: `${url}/3`,
    URL: url,
    WS_URL: url.replace("http", "ws"),
    SIGNING_SECRET: `whsec_${Buffer.alloc(32, 1).toString("base64")}`,
  }
  yield* runCommand(root, ["check"], env, 0)
  return distinct(Object.entries(seeds).flatMap(([path, seed]) => keysOf(seed, path.split("/")[0]!)))
})

/** Serves the released seeds and example plugins with every variable set, and asks each route with and without the token. */
const routes = Effect.fnUntraced(function* (root: string, release: Release) {
  const folder = yield* temporaryFolder
  const node = yield* startNode([0, 1])
  const collector = yield* startReceiver()
  const ticks = join(folder, "ticks.jsonl")
  cpSync(recorded(release, "seeds"), join(folder, "seeds"), { recursive: true })
  yield* writeFiles(join(folder, "seeds"), {
    "networks/clock.json": { id: "clock", module: "ticker", config: { interval_ms: 200 } },
    "monitors/ticks.json": { id: "ticks", network: "clock", selector: { every: 1 }, sinks: ["file"] },
    "sinks/file.json": { id: "file", module: "file", config: { path: ticks } },
  })
  yield* writeFiles(folder, {
    "tokens.json": [{ name: "grafana", scope: "read", token: "a-named-token-of-the-release" }],
  })
  const env = validVariables(folder, recorded(release, "examples/plugins"), collector.origin)
  const server = yield* launch(root, ["serve"], { ...env, BLOCKWATCHER_DEVNET_URL: node.url })
  const address = () => /http:\S+\/graphql/.exec(server.output.stdout)?.[0]
  yield* server.waitUntil("a tick is delivered", () => address() !== undefined && existsSync(ticks))
  yield* server.waitUntil("a trace is exported", () =>
    collector.requests.some(({ body }) => body.includes(env["OTEL_SERVICE_NAME"]!)),
  )
  const requests = [
    ...["/", "/healthz", "/readyz", "/metrics", "/missing", "/graphql?query={__typename}"].map(
      (path) => [path, "*/*"] as const,
    ),
    ["/graphql", "text/html"],
    ["/graphql?query=subscription{checkpoints{network}}", "text/event-stream"],
  ] as const
  const lines: Array<string> = []
  yield* Effect.promise(async () => {
    for (const [path, accept] of requests) {
      for (const token of [null, env["BLOCKWATCHER_API_TOKEN"]]) {
        const headers = { accept, ...(token && { authorization: `Bearer ${token}` }) }
        const response = await fetch(new URL(path, address()), { headers, redirect: "manual" })
        const type = response.headers.get("content-type")?.split(";")[0] ?? response.headers.get("location")
        lines.push(`${path} ${token ? "with" : "without"} token: ${response.status} ${type}`)
        if (type?.endsWith("json")) lines.push(...keysOf(await response.json(), `${path} `))
        else await response.body?.cancel()
      }
    }
  })
  assert.equal(yield* server.stop, 0)
  // Whether a tick is undelivered at this moment depends on timing.
  return distinct(lines).filter((line) => !line.includes("owes[]"))
})

/** Each lists one part of what the checkout at `root` offers. */
export const SURFACE = {
  "exported values": exportedValues,
  "commands and flags": commands,
  "environment variables": variables,
  "metric names": metricNames,
}

/** These also fail if the checkout refuses the seeds or plugins of the release. */
export const SURFACE_WITH_SEEDS = { "config keys": configKeys, "HTTP routes": routes }
