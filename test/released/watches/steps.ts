import { Effect } from "effect"
import type { Address } from "viem"
import { callData } from "../../support/standard-contracts.ts"
import { PATIENCE_MS, waitFor } from "../../support/wait.ts"
import { RECIPIENT, SENDER } from "../chain.ts"
import type { Program } from "../program.ts"
import { recordBlocks } from "./chain.ts"
import { questionsTo, type StoredMatch } from "./questions.ts"
import { type Contracts, NETWORK, resourcesFor, SILENCE_STARTS } from "./resources.ts"
import { startServices } from "./services.ts"

const DAY_SECONDS = 86_400

const payout = (tokens: number) => callData("transfer(address,uint256)", RECIPIENT, BigInt(tokens * 1e6))

const isPagedLoss = (since: number) => (match: StoredMatch) =>
  match.block >= since && match.monitor.includes("funds-leaving") && match.delivery === "DELIVERED"

/** Two Safes hold 1,000 tokens each. The token is no major one, and a stranger has sent it. */
export const startBeforeUpgrade = Effect.gen(function* () {
  const services = yield* startServices(NETWORK, "guard", [])
  const { chain, contracts, execute } = services
  const addresses = yield* Effect.promise(async (): Promise<Contracts> => {
    const token = await contracts.token()
    const safes = { treasury: await contracts.safe("1.4.1"), reserve: await contracts.safe("1.3.0") }
    for (const safe of Object.values(safes)) await contracts.send(token, "mint(address,uint256)", safe, 1_000_000_000n)
    return { token, ...safes }
  })

  /** Fills the database, and returns what the steps after the upgrade need. Only the release runs this. */
  const fill = Effect.fnUntraced(function* (program: Program) {
    const { matches, levels, nextBlock, untilGaps, untilInspected, untilMatch } = questionsTo(program, services)
    // Up to release 0.7.0, these monitors waited for a backtest. The event in the gap is for one of them.
    const executions = Effect.map(levels, (all) => Object.keys(all).filter((id) => id.endsWith("safe-executed")))
    yield* waitFor("both Safes have all monitors", executions, ({ length }) => length === 2, 3 * PATIENCE_MS)
    yield* untilInspected("2026-01-01")

    const gap = (yield* chain.head) + 1
    chain.prune(gap)
    yield* execute(addresses.treasury, SENDER, "0x")
    yield* chain.mineAfter()
    yield* untilGaps(1)
    yield* nextBlock()

    const theft = yield* execute(addresses.treasury, addresses.token, payout(600))
    yield* nextBlock()
    const loss = yield* untilMatch("the loss pages", isPagedLoss(theft))
    return {
      addresses,
      blocks: yield* Effect.promise(() => recordBlocks(chain.anvil)),
      gap,
      loss,
      levels: yield* levels,
      matches: yield* matches,
      paged: yield* services.paged,
    }
  })
  return { ...services, resources: resourcesFor(addresses), fill }
})

type Filled = Effect.Success<ReturnType<Effect.Success<typeof startBeforeUpgrade>["fill"]>>

/** What the API shows of the watches and the silence before any network starts. */
export const read = Effect.fnUntraced(function* ({ ask }: Program) {
  const { watches, silences, alerts } = yield* ask(`{
    watches { id presets revision addresses { network address name presets inspectedAt monitors { id severity } } }
    silences { id from until match { addresses } }
    alerts(network: "${NETWORK}") { edges { node { id monitor needsAcknowledgement alert { id since status incident } } } }
  }`)
  return [watches, silences, alerts.edges].flat().map((row) => JSON.stringify(row))
})

/** The node still lacks the logs of the gap. */
export const startAfterUpgrade = Effect.fnUntraced(function* ({ addresses, blocks, gap, loss }: Filled) {
  const services = yield* startServices(NETWORK, "guard", blocks)
  const { chain, execute, paged } = services
  const { token, treasury, reserve } = addresses
  chain.prune(gap)

  /** Continues from the recorded database, and returns what each step showed. It skips days, so it comes after the steps that depend on the time. */
  const resume = Effect.fnUntraced(function* (program: Program, isRecording: boolean) {
    const { matches, levels, nextBlock, untilGaps, untilInspected, untilMatch } = questionsTo(program, services)
    yield* nextBlock()
    const gaps = yield* untilGaps(1)

    // The next try of the gap and the daily inspections are then due.
    chain.prune(null)
    yield* program.skipTo("2026-01-03T12:00:00Z")
    yield* untilMatch("the event of the gap is read", ({ block }) => block === gap)
    yield* untilGaps(0)
    // 0.5.0 inspects nothing on a network that starts after its watches were read, as this one does.
    if (!isRecording) yield* untilInspected("2026-01-03T12")
    const inspected = { levels: yield* levels, matches: yield* matches, paged: yield* paged }

    const theft = yield* execute(reserve, token, payout(900))
    yield* nextBlock()
    const secondLoss = yield* untilMatch("the loss of the reserve pages", isPagedLoss(theft))

    yield* program.skipTo(SILENCE_STARTS)
    const takeOver = Effect.fnUntraced(function* (safe: Address) {
      const block = yield* execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", SENDER, 1n))
      const isSettled = ({ delivery }: StoredMatch) => delivery === "SILENCED" || delivery === "DELIVERED"
      return (yield* untilMatch("the new owner is reported", (one) => one.block === block && isSettled(one))).delivery
    })
    const newOwners = { reserve: yield* takeOver(reserve), treasury: yield* takeOver(treasury) }

    for (const seconds of [DAY_SECONDS, DAY_SECONDS]) yield* nextBlock(seconds)
    yield* untilMatch("the loss resolves", ({ alert }) => alert?.id === loss.alert!.id && alert.status === "RESOLVED")
    yield* program.ask(`mutation { acknowledge(match: "${loss.id}") }`)
    const ended = yield* waitFor("the pager closes an incident", paged, (all) =>
      all.some((request) => request.startsWith("resolve")),
    )
    return { gaps, inspected, secondLoss, newOwners, matches: yield* matches, paged: ended }
  })
  return { ...services, resume }
})
