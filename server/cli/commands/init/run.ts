/*
 * Runs `blockwatcher init`, which takes a user from an RPC URL to seeds that a server can run. It asks and checks
 * everything before it writes anything, so that a wrong answer leaves no half-made setup.
 *
 * 1. Check the flags, and decide whether a network, a destination or both are to be added.
 * 2. Choose the node, the destination and the heartbeat, from flags or by asking. Refuse ids that the seeds already
 *    have.
 * 3. Write the seed files, and then add the URLs and secrets to `.env`. If that fails, remove the new files again.
 * 4. Print what was written, and the commands to run next.
 *
 * For example, in an empty directory, `init --rpc-url URL --yes` writes 3 seeds to `my-seeds`: the network, a sink that
 * writes to the log, and its route. A second run for another chain adds only 1, because the new network shares that
 * route.
 */
import { join } from "node:path"
import { Console, Effect, FileSystem, Option, References, Schema } from "effect"
import { Prompt } from "effect/cli"
import { shellWord } from "../../../../core/base/for-server.ts"
import { NetworkDefinition } from "../../../../core/model/for-server.ts"
import type { NetworkPurpose, RecognisedNode } from "../../../../core/plugin/index.ts"
import { originOf } from "../../../http/origin.ts"
import { failed } from "../../client/command-failed.ts"
import { isServerUp } from "../../client/is-up.ts"
import { type NewFile, seedFileWithSchema, writeNewFiles } from "../../files/new-files.ts"
import { idOf, offlineEnvironment, type ReadSeeds, readSeeds } from "../../runtime/offline.ts"
import { configuredSeeds, isSameDirectory, serveCommand } from "../../terminal/hints.ts"
import { ask, canAsk, readSettings } from "../../terminal/questions.ts"
import { table } from "../../terminal/table.ts"
import { refreshSchemas } from "../schema/write.ts"
import { addToDotEnv, readDotEnv } from "./dot-env-file.ts"
import { chooseHeartbeat, hasHeartbeat } from "./heartbeat.ts"
import { chooseNode, type ChosenNode } from "./node.ts"
import { isPager, pagerNote, routeFile, routeOf, sendFaultsFrom, takesFaults } from "./routes.ts"
import { chooseSink } from "./sink.ts"
import { Variables } from "./variables.ts"

interface Options {
  readonly dir: Option.Option<string>
  readonly rpcUrl: Option.Option<string>
  readonly network: Option.Option<string>
  readonly purpose: Option.Option<NetworkPurpose>
  readonly destination: Option.Option<string>
  readonly set: ReadonlyArray<string>
  readonly heartbeatUrl: Option.Option<string>
  readonly yes: boolean
}

const SEEDS_DIR = "BLOCKWATCHER_SEEDS_DIR"

const PUBLIC_URL = "BLOCKWATCHER_PUBLIC_URL"

/** The variable that lets messages link to the console on this machine; none if a public URL is set already. */
const consoleLink = Effect.fnUntraced(function* (inFile: ReadonlyMap<string, string>) {
  const { publicUrl, host, port } = yield* offlineEnvironment
  if (publicUrl !== null || inFile.has(PUBLIC_URL)) return []
  const comment = "Messages link to the console here. Change it to the address at which their readers reach it."
  return [{ name: PUBLIC_URL, value: originOf(host, port || 4000), comment }]
})

const askPurpose = ask(
  Prompt.Select<NetworkPurpose>({
    message: "What is the network for?",
    choices: [
      { value: "alerts", title: "Alerts", description: "Messages are sent immediately, and retracted after a reorg" },
      { value: "deposits", title: "Deposits", description: "Messages are sent once their block is finalized" },
    ],
  }),
)

const refuseTaken = (seeds: ReadSeeds, kind: "network" | "sink" | "route", id: string, advice: string) => {
  const seed = seeds.all(kind).find((one) => idOf(one) === id)
  if (seed === undefined) return Effect.void
  return failed(`${join(seeds.directory, seed.path)} already has the ${kind} ${id}, so nothing was written; ${advice}`)
}

/** A network's config with its URLs replaced by references. They may hold a key, so they go into `.env`. */
const withReferences = (id: string, config: RecognisedNode["config"], variables: Variables) => ({
  ...config,
  urls: (config["urls"] as ReadonlyArray<string>).map((url) => variables.refer(`${id}_RPC_URL`, url)),
  ...(typeof config["ws_url"] === "string" && { ws_url: variables.refer(`${id}_WS_URL`, config["ws_url"]) }),
})

const networkFile = (id: string, node: ChosenNode, variables: Variables): NewFile =>
  seedFileWithSchema("network", {
    header: ["A network says which chain to read. The values of env: references are in .env."],
    definition: { id, module: node.module, config: withReferences(id, node.config, variables) },
    comments: Object.fromEntries(Object.entries(node.comments).map(([key, text]) => [`config.${key}`, text])),
  })

/** Whether to add a network. Seeds that have one can instead be given only a destination or the heartbeat. */
const wantsNetwork = Effect.fnUntraced(function* (options: Options, seeds: ReadSeeds, mayAsk: boolean) {
  const isAsked = Option.isSome(options.rpcUrl) || Option.isSome(options.network) || Option.isSome(options.purpose)
  const hasOtherAim = Option.isSome(options.destination) || Option.isSome(options.heartbeatUrl)
  if (isAsked || !hasOtherAim || seeds.all("network").length === 0) return true
  return mayAsk && (yield* ask(Prompt.Confirm({ message: "Add another network too?" })))
})

/** Asks whether inspections may reveal addresses, and puts the answer into the config. */
const askConsent = Effect.fnUntraced(function* (node: ChosenNode) {
  if (node.missingConsent === undefined) return node
  const { key, action } = node.missingConsent
  const isAllowed = yield* ask(Prompt.Confirm({ message: `May blockwatcher ${action}?` }))
  return {
    ...node,
    config: { ...node.config, [key]: isAllowed ? {} : false },
    comments: { ...node.comments, [key]: `Whether to ${action}: {} allows it, and false forbids it.` },
    missingConsent: undefined,
  } satisfies ChosenNode
})

const consentNote = ({ missingConsent }: ChosenNode) =>
  missingConsent &&
  `Before watch or add, decide whether to ${missingConsent.action}: under config in the network's file, set ${missingConsent.key} to {} or false.`

const chooseNetwork = Effect.fnUntraced(function* (options: Options, seeds: ReadSeeds, mayAsk: boolean) {
  const purpose = Option.getOrUndefined(options.purpose) ?? (mayAsk ? yield* askPurpose : undefined)
  const node = yield* chooseNode(options.rpcUrl, purpose)
  yield* Console.log([`The node serves ${node.summary}`, ...(node.limits ?? [])].join("\n  "))
  const id = Option.getOrElse(options.network, () => node.id)
  yield* refuseTaken(seeds, "network", id, "choose another id with --network, or another directory")
  return { id, node: mayAsk ? yield* askConsent(node) : node, purpose }
})

const sinkFiles = (definition: { readonly id: string; readonly module: string }): ReadonlyArray<NewFile> => [
  seedFileWithSchema("sink", { header: ["A sink says where messages go."], definition }),
  routeFile(definition),
]

const depositSteps = (directory: string, flags: string) => [
  ["  list deposit addresses", `one on each line of ${join(directory, "lists", "LIST.txt")}`],
  ["  list your own wallets", `one on each line of ${join(directory, "lists", "wallets.txt")}`],
  [
    "  watch their payments",
    `npx blockwatcher add ADDRESS --preset deposits --set payments=true --set list=LIST --set own=wallets ${flags}`,
  ],
]

const nextCommands = Effect.fnUntraced(function* (
  directory: string,
  configured: string | null,
  network: Effect.Success<ReturnType<typeof chooseNetwork>> | null,
  sink: string | undefined,
) {
  const seeds = isSameDirectory(directory, configured) ? "" : ` --seeds ${shellWord(directory)}`
  const isUp = yield* isServerUp
  const rows = [
    ...(network === null
      ? []
      : [["  watch an address", `npx blockwatcher watch ADDRESS --network ${network.id}${seeds}`]]),
    ...(network?.purpose === "deposits" ? depositSteps(directory, `--network ${network.id}${seeds}`) : []),
    [
      isUp || network === null ? "  start or restart the server" : "  run the server",
      serveCommand(directory, configured),
    ],
    ...(sink === undefined || sink === "log" ? [] : [["  then post a test", `npx blockwatcher test-sink ${sink}`]]),
  ]
  const busy = `The server's port is in use. A server on these seeds loads them by itself. If it is the demo or another program, set BLOCKWATCHER_PORT in .env, and the same port in ${PUBLIC_URL}.`
  const note = network === null ? "A server is running. To restart it, stop it first." : busy
  return ["Next", table(rows[0]!, rows.slice(1)), ...(isUp ? [note] : [])].join("\n")
})

export const runInit = Effect.fnUntraced(
  function* (options: Options) {
    const mayAsk = canAsk(options.yes)
    const settings = yield* readSettings(options.set)
    const configured = yield* configuredSeeds
    const directory = Option.getOrElse(options.dir, () => configured) || "my-seeds"
    const seeds = yield* readSeeds(directory)
    const inFile = yield* readDotEnv
    const destination = Option.getOrNull(options.destination)
    if (/\p{Cc}/u.test(directory)) return yield* failed("the directory's name has a control character; choose another")
    if (destination === null && options.set.length > 0) return yield* failed("--set goes with --destination")
    if (Option.exists(options.network, (id) => !Schema.is(NetworkDefinition.fields.id)(id)))
      return yield* failed(
        "--network must be 1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit",
      )
    const needsNetwork = yield* wantsNetwork(options, seeds, mayAsk)
    // A further network shares the routes that exist.
    const needsSink = destination !== null || (needsNetwork && seeds.all("route").length === 0)
    if (!mayAsk && needsNetwork && Option.isNone(options.rpcUrl))
      return yield* failed("the node's URL is missing; give --rpc-url")
    if (!mayAsk && !options.yes && needsSink && destination === null)
      return yield* failed("the destination is missing; give --destination, or --yes to send messages to the log")

    const network = needsNetwork ? yield* chooseNetwork(options, seeds, mayAsk) : null
    const sink = needsSink ? yield* chooseSink(destination ?? (mayAsk ? null : "log"), settings, mayAsk, inFile) : null
    if (sink !== null) {
      const { id } = sink.definition
      yield* refuseTaken(seeds, "sink", id, "choose another --destination, or another directory")
      yield* refuseTaken(seeds, "route", routeOf(id), "choose another --destination, or another directory")
    }
    const heartbeat = yield* chooseHeartbeat(options.heartbeatUrl, mayAsk, inFile)

    const variables = sink?.variables ?? new Variables(inFile)
    const files = [
      ...(network === null ? [] : [networkFile(network.id, network.node, variables)]),
      ...(sink === null ? [] : sinkFiles(sink.definition)),
    ]
    const added = [
      ...(inFile.get(SEEDS_DIR) ? [] : [{ name: SEEDS_DIR, value: directory }]),
      ...variables.added,
      ...heartbeat,
      ...(sink === null ? [] : yield* consoleLink(inFile)),
    ]
    const paths = files.map(({ path }) => join(directory, path))
    const fileSystem = yield* FileSystem.FileSystem
    const undo = Effect.forEach(paths, (path) => Effect.ignore(fileSystem.remove(path)))
    yield* writeNewFiles(directory, files).pipe(
      Effect.andThen(Effect.onError(addToDotEnv(added), () => undo)),
      Effect.uninterruptible,
    )
    const secrets = added.length === 0 ? [] : [`.env: ${added.map(({ name }) => name).join(", ")}`]
    const written = [...paths, ...secrets].map((line) => `  ${line}`)
    if (written.length > 0) yield* Console.log(["", "Wrote", ...written, ""].join("\n"))

    const init = `npx blockwatcher init${isSameDirectory(directory, configured ?? directory) ? "" : ` ${shellWord(directory)}`}`
    const notes = [
      ...(files.length > 0 ? yield* refreshSchemas(directory) : []),
      network !== null && consentNote(network.node),
      sink?.definition.id === "log" && "Messages go to the server's log.",
      sink !== null && isPager(sink.definition.module) && pagerNote(seeds, sink.definition.id, init),
      sink !== null && takesFaults(sink.definition.module)
        ? `${isPager(sink.definition.module) ? "Critical faults" : "Faults"}, such as a node that does not answer, also go to ${sink.definition.id}.`
        : yield* sendFaultsFrom(seeds, init),
      heartbeat.length > 0
        ? "From its next start, the server sends a heartbeat every minute. Let the service allow a minute of grace."
        : !hasHeartbeat(inFile) &&
          `Without a heartbeat, you get no alert if the server itself goes down. Add one with: ${init} --heartbeat-url URL`,
    ].filter((note) => typeof note === "string")
    if (notes.length > 0) yield* Console.log(`${notes.join("\n")}\n`)
    yield* Console.log(yield* nextCommands(directory, configured ?? directory, network, sink?.definition.id))
  },
  Effect.provideService(References.MinimumLogLevel, "None"),
)
