/* `npm run screenshot` writes the README's picture of the overview. Its chains and destinations are local mocks. */
import { join } from "node:path"
import { Effect, Logger } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { SimulatedNode } from "../../server/devnet/simulated/node.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { HOLDERS, logOf, tokenState } from "../../server/devnet/simulated/token-logs.ts"
import { TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { settled } from "./support/looks.ts"
import { startConsole } from "./support/start.ts"

const FILE = process.argv[2] ?? join(import.meta.dirname, "../../docs/console.png")

const NETWORKS = [
  { id: "ethereum", chainId: 1, confirmations: 12, busy: 0.9 },
  { id: "base", chainId: 8453, confirmations: 5, busy: 0.6 },
  { id: "arbitrum", chainId: 42_161, confirmations: 3, busy: 0.4 },
  { id: "polygon", chainId: 137, confirmations: 32, busy: 0.3 },
]

/** A day of history. */
const [BLOCKS, BLOCK_S] = [720, 120]

/** How long the page is open before the picture, so that its plots of lag have points. */
const WATCH = "32 seconds"

const [TREASURY, ...OTHERS] = HOLDERS
const NAMES = { [TOKEN_ADDRESS]: "Vault", [TREASURY!]: "Treasury" }
const APPROVAL = "event Approval(address indexed owner, address indexed spender, uint256 value)"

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

const main = Effect.gen(function* () {
  const nodes = yield* Effect.forEach(NETWORKS, startChain)
  const [receiver, pager] = [yield* startReceiver(), yield* startReceiver()]
  pager.always(respond(202))
  const app = yield* startConsole({
    resources: {
      networks: NETWORKS.map(({ id, chainId, confirmations }, i) => ({
        id,
        module: "evm-rpc",
        names: NAMES,
        config: { chain_id: chainId, urls: [nodes[i]!.url], confirmations, start: 1, poll_interval_ms: 2_000 },
      })),
      sinks: [
        { id: "archive", module: "webhook", config: { url: receiver.origin } },
        { id: "ledger", module: "webhook", config: { url: receiver.origin } },
        { id: "on-call", module: "pagerduty", config: { routing_key: "0".repeat(32), api_url: pager.origin } },
        { id: "security", module: "slack", config: { url: receiver.origin } },
      ],
      monitors: [
        ...NETWORKS.flatMap(({ id: network }) => [
          { id: `${network}-transfers`, network, title: "Transfer", selector: selector(TRANSFER), sinks: ["ledger"] },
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
          severity: "critical",
          selector: selector(APPROVAL),
          gate: { type: "absence", window: "1h" },
          sinks: ["on-call"],
        },
      ],
    },
  })
  for (const { id } of NETWORKS) yield* waitForCheckpoint(app.runtime, id, BLOCKS)
  const page = yield* Effect.promise(() => app.open("/"))
  yield* Effect.promise(() => page.setViewportSize({ width: 1280, height: 590 }))
  yield* Effect.sleep(WATCH)
  yield* Effect.promise(() => settled(page).then(() => page.screenshot({ path: FILE, caret: "initial" })))
  const troubles = app.takeTroubles()
  if (troubles.length > 0) yield* Effect.die(new Error(troubles.join("\n")))
})

await Effect.runPromise(main.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
