/* Installations to take pictures of. Their chains and destinations are local mocks. */
import { Effect } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { SimulatedNode, simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { HOLDERS, logOf, tokenState } from "../../../server/devnet/simulated/token-logs.ts"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { TOKEN_ADDRESS } from "../../../server/devnet/token.ts"
import { APPROVAL } from "../../support/constants.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { waitFor } from "../../support/wait.ts"
import { startConsole, type TestConsole } from "./start.ts"

const NETWORKS = [
  { id: "ethereum", chainId: 1, confirmations: 12, busy: 0.9 },
  { id: "base", chainId: 8453, confirmations: 5, busy: 0.6 },
  { id: "arbitrum", chainId: 42_161, confirmations: 3, busy: 0.4 },
  { id: "polygon", chainId: 137, confirmations: 32, busy: 0.3 },
]

/** A day of history. */
const [BLOCKS, BLOCK_S] = [720, 120]

const [TREASURY, ...OTHERS] = HOLDERS
const NAMES = { [TOKEN_ADDRESS]: "Vault", [TREASURY!]: "Treasury" }

/** A chain with more transfers by day than by night, which goes on growing. */
const startChain = Effect.fnUntraced(function* ({ id, chainId, busy }: (typeof NETWORKS)[number]) {
  const random = new Random(1, id)
  const now = Math.floor(Date.now() / 1000)
  const timestampOf = (block: number) =>
    block > BLOCKS ? Math.floor(Date.now() / 1000) : now - (BLOCKS - block) * BLOCK_S
  const move = (kind: "transfer" | "approve") =>
    logOf({
      kind,
      from: TREASURY!,
      to: OTHERS[random.between(0, 3)]!,
      value: BigInt(random.between(1, 900)) * 10n ** 9n,
    })
  const logsOf = (block: number) => [
    ...(random.chance(busy * (0.55 - 0.4 * Math.cos((block / BLOCKS) * 7))) ? [move("transfer")] : []),
    // The keeper stops near the end, which opens an alert.
    ...(block % 10 === 0 && block < BLOCKS - 40 ? [move("approve")] : []),
  ]
  const chain = new SimulatedChain({ chainId, timestampOf, state: tokenState }).mine(BLOCKS, logsOf)
  const grow = Effect.suspend(() => Effect.sleep(random.between(200, 1_500))).pipe(
    Effect.andThen(Effect.sync(() => chain.mine(random.between(1, 2), random.chance(0.05) ? [move("transfer")] : []))),
  )
  yield* Effect.forkScoped(Effect.forever(grow))
  return yield* Effect.acquireRelease(
    Effect.promise(() => SimulatedNode.start(chain)),
    (node) => Effect.promise(() => node.stop()),
  )
})

const selector = (event: string) => ({ kind: "event", address: [TOKEN_ADDRESS], event, include: ["token"] })

const startResources = Effect.gen(function* () {
  const nodes = yield* Effect.forEach(NETWORKS, startChain)
  const [receiver, pager] = [yield* startReceiver(), yield* startReceiver()]
  pager.always(respond(202))
  return {
    networks: NETWORKS.map(({ id, chainId, confirmations }, i) => ({
      id,
      module: "evm-rpc",
      names: NAMES,
      config: {
        abi_services: false,
        chain_id: chainId,
        urls: [nodes[i]!.url],
        confirmations,
        start: 1,
        poll_interval_ms: 2_000,
      },
    })),
    sinks: [
      { id: "archive", module: "webhook", config: { url: receiver.origin } },
      { id: "ledger", module: "webhook", config: { url: receiver.origin } },
      { id: "on-call", module: "pagerduty", config: { routing_key: "0".repeat(32), api_url: pager.origin } },
      { id: "security", module: "slack", config: { url: receiver.origin } },
    ],
    monitors: [
      ...NETWORKS.flatMap(({ id: network }) => [
        {
          id: `${network}-transfers`,
          network,
          title: "Transfer",
          severity: "info" as const,
          selector: selector(TRANSFER),
          sinks: ["ledger"],
        },
        {
          id: `${network}-large-transfers`,
          network,
          title: "Large transfer",
          selector: selector(TRANSFER),
          predicate: "args.value > 850000 * 1000000",
          sinks: ["security", "archive"],
        },
      ]),
      {
        id: "keeper",
        network: "base",
        title: "The keeper has stopped",
        severity: "critical" as const,
        selector: selector(APPROVAL),
        gate: { type: "absence", window: "1h" },
        sinks: ["on-call"],
      },
    ],
  }
})

const caughtUp = (app: TestConsole, networks: ReadonlyArray<{ readonly id: string }>) =>
  Effect.forEach(networks, ({ id }) => waitForCheckpoint(app.runtime, id, BLOCKS))

const rulesFor = (monitor: string) => ({
  routes: [{ id: "critical", match: { severity: "critical" as const }, sinks: ["on-call", "security"] }],
  silences: [{ id: "upgrade", match: { monitors: [monitor] }, until: new Date(Date.now() + 7_200_000).toISOString() }],
  lists: [{ id: "deposits", values: [...HOLDERS] }],
})

export const emptyScene = startConsole({ tokens: true })

/** Four networks with a day of matches, and one open alert. */
export const realisticScene = Effect.gen(function* () {
  const resources = { ...(yield* startResources), ...rulesFor("polygon-large-transfers") }
  const app = yield* startConsole({ tokens: true, resources })
  yield* caughtUp(app, NETWORKS)
  return app
})

/** The same, with critical matches that nobody has acknowledged, and a fault. */
export const incidentScene = Effect.gen(function* () {
  const resources = { ...(yield* startResources), ...rulesFor("polygon-large-transfers") }
  const monitors = resources.monitors.map((monitor) =>
    monitor.id === "base-large-transfers" ? { ...monitor, severity: "critical" as const } : monitor,
  )
  const app = yield* startConsole({ tokens: true, resources: { ...resources, monitors } })
  yield* caughtUp(app, NETWORKS)
  yield* Effect.promise(() => app.api(`mutation { pauseSink(id: "archive") { id } }`))
  return app
})

const LONG = "withdrawals-from-the-cold-wallet-of-the-treasury-above-the-limit"

/** A node that is down, receivers that refuse, long names and 256-bit numbers. */
export const faultyScene = Effect.gen(function* () {
  const huge = logOf({ kind: "transfer", from: TREASURY!, to: OTHERS[0]!, value: 2n ** 256n - 1n })
  const start = Math.floor(Date.now() / 1000) - 3_600
  const chain = new SimulatedChain({ timestampOf: (block) => start + block * 12, state: tokenState }).mine(8, [huge])
  const node = yield* simulatedNode(chain)
  const [refusing, down] = [yield* startReceiver(), yield* startReceiver()]
  refusing.always(respond(401))
  down.always(respond(503))
  const network = (id: string, url: string) => ({
    id,
    module: "evm-rpc",
    config: { abi_services: false, chain_id: 1, urls: [url], confirmations: 0, start: 1 },
  })
  const app = yield* startConsole({
    tokens: true,
    resources: {
      networks: [network("ethereum", node.url), network("base", down.origin)],
      sinks: [
        { id: "ledger", module: "webhook", config: { url: refusing.origin } },
        { id: "on-call", module: "webhook", config: { url: down.origin } },
        { id: "security", module: "slack", config: { url: refusing.origin } },
      ],
      monitors: [
        { id: "keeper", network: "base", selector: selector(APPROVAL), sinks: [] },
        {
          id: LONG,
          network: "ethereum",
          title: "Withdrawals from the cold wallet of the treasury that are above the limit that the board has set",
          severity: "critical",
          selector: selector(TRANSFER),
          sinks: ["ledger"],
        },
      ],
      ...rulesFor(LONG),
      silences: [{ id: "upgrade", match: { monitors: ["keeper"] }, until: "2999-01-01T00:00:00.000Z" }],
    },
  })
  yield* waitFor(
    "there are dead letters",
    Effect.promise(() => app.api("{ deadLetters { totalCount } }")),
    ({ deadLetters }) => deadLetters.totalCount > 0,
  )
  return app
})
