/*
 * Times what an operator does with a hold and with payments that are set aside, through each interface. It runs at a usual
 * size and at ten times that, so a cost that grows faster than the job stands out. Each address of the list has a name.
 *
 * `node bench/operator.ts [PAYMENTS]`
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Context, Effect } from "effect"
import { Action, DeadLetters, Feed, Resources } from "../core/index.ts"
import { evmDeposits } from "../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../server/devnet/simulated/transfer.ts"
import { startConsole } from "../test/console/support/start.ts"
import { waitForCheckpoint } from "../test/support/network.ts"
import { BIN, launchNode, temporaryFolder } from "../test/support/process.ts"
import { wait } from "../test/support/wait.ts"

const USUAL = Number(process.argv[2] ?? 1_000)
const [TOKEN, PAYER, FIRST_CUSTOMER] = [1, 2, 1_000_000]
const PER_BLOCK = 100

const LETTERS = "{ deadLetters(first: 50) { totalCount edges { node { id setAside { paymentId } } } } }"

/** Returns the milliseconds of each step, by its name. */
const measure = Effect.fnUntraced(function* (size: number) {
  const times = new Map<string, number>()
  const time = Effect.fnUntraced(function* <A, E, R>(name: string, step: Effect.Effect<A, E, R>) {
    const start = performance.now()
    yield* step
    times.set(name, Math.round(performance.now() - start))
  })

  const chain = new SimulatedChain({ chainId: 1 }).mine(1)
  const node = yield* simulatedNode(chain)
  const customers = Array.from({ length: size }, (_, i) => FIRST_CUSTOMER + i)
  const names = Object.fromEntries(customers.map((one) => [addressOf(one), `Customer ${one}`]))
  const config = { chain_id: 1, url: node.url, start: 1, poll_interval_ms: 50, confirmations: 0, audit: false }
  const credit = Action.make({
    name: "credit",
    on: evmDeposits({ network: "net", list: "customers", tokens: [addressOf(TOKEN)], coin: false }),
    confirmations: 0,
    run: () => Effect.void,
  })
  const app = yield* startConsole({
    actions: [credit],
    resources: {
      networks: [{ id: "net", module: "evm-rpc", config, names }],
      lists: [{ id: "customers", values: [PAYER + 1, ...customers].map(addressOf) }],
    },
  })
  const [resources, letters] = [Context.get(app.runtime, Resources), Context.get(app.runtime, DeadLetters)]
  const cwd = yield* temporaryFolder
  const api = (query: string, variables = {}) => wait(() => app.api(query, variables))
  const command = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(launchNode([BIN, ...args, "--url", app.url], { cwd, env: {} }), ({ ended, output }) =>
      Effect.filterOrFail(
        ended,
        (code) => code === 0 || args[0] === "status",
        () => new Error(output.stderr),
      ),
    )
  const page = (view: string, text: string | RegExp) =>
    wait(async () => {
      const opened = await app.open(view)
      await opened.getByText(text).first().waitFor()
      await opened.close()
    })
  const caughtUp = Effect.suspend(() => waitForCheckpoint(app.runtime, "net", chain.head.number))

  // The first page builds the console, and the first command fills the compile cache.
  yield* Effect.andThen(page("/", "On hold"), command("status"))
  yield* time("hold: GraphQL", api("{ hold { cause } }"))
  yield* time("hold: status", command("status"))
  yield* time("hold: console", page("/", "On hold"))
  yield* time("hold: release", resources.releaseHold())
  yield* caughtUp

  const remove = `mutation ($values: [String!]) { changeList(id: "customers", remove: $values) { id } }`
  yield* time("remove the addresses: GraphQL", api(remove, { values: customers.map(addressOf) }))
  yield* Effect.andThen(
    Effect.sync(() => chain.mine(2)),
    caughtUp,
  )
  for (let i = 0; i < size; i += PER_BLOCK)
    chain.mine(
      1,
      customers.slice(i, i + PER_BLOCK).map((to) => transfer(TOKEN, PAYER, to, 5)),
    )
  yield* time("set the payments aside", caughtUp)
  const { totalCount } = (yield* api(LETTERS)).deadLetters
  if (totalCount !== size) return yield* Effect.die(new Error(`${totalCount} of ${size} payments are set aside`))

  const [{ group }] = (yield* api("{ deadLetterGroups { group } }")).deadLetterGroups
  yield* time("all of them: Effect", Context.get(app.runtime, Feed).setAsidePayments("net"))
  yield* time("a page of them: GraphQL", api(LETTERS))
  yield* time("a page of them: dead-letters list", command("dead-letters", "list"))
  yield* time("a page of them: console", page(`/dead-letters?group=${encodeURIComponent(group)}`, /^Send/))
  yield* time("their fault: GraphQL", api("{ faults { text } }"))
  yield* time("their fault: status", command("status"))
  yield* time("search for a name: console", page(`/matches?search=Customer ${FIRST_CUSTOMER}`, /^\d+ match/))
  const [first, second] = (yield* api(LETTERS)).deadLetters.edges
  yield* time("send one: Effect", letters.replay(first.node.id))
  yield* time("send one by its payment: replay", command("dead-letters", "replay", second.node.setAside.paymentId))
  const recipient = addressOf(customers.at(-1)!)
  yield* time("send a recipient's: replay", command("dead-letters", "replay", "--recipient", recipient))
  yield* time("discard the rest: GraphQL", api(`mutation { discardDeadLetters(network: "net") }`))
  return times
}, Effect.scoped)

const compare = Effect.gen(function* () {
  const [usual, tenfold] = [yield* measure(USUAL), yield* measure(10 * USUAL)]
  yield* Console.table(
    Object.fromEntries(
      Array.from(usual, ([name, ms]) => [
        name,
        { [`ms for ${USUAL}`]: ms, [`ms for ${10 * USUAL}`]: tenfold.get(name) },
      ]),
    ),
  )
})

NodeRuntime.runMain(compare)
