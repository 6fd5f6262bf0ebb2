/* Plays the life of a watch that a seed determines, and lets the oracle judge it. */
import { Effect } from "effect"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { enforce, type Plan, PLANS } from "../../support/plans.ts"
import { temporaryDatabase } from "../database.ts"
import { BLOCK_SECONDS, codeAt, Contracts } from "./contracts.ts"
import { History } from "./history.ts"
import { IdleClock } from "./idle-clock.ts"
import { judge } from "./oracle.ts"
import { type Acts, clockTime } from "./records.ts"
import { FIRST_BLOCKS, Script } from "./script.ts"
import { Server } from "./server.ts"

/** When the server first starts: midnight, so that the trace's times count from it. */
const START = Date.UTC(2027, 0, 1) / 1000

/** The state and logs of three minutes, which is about what publicnode keeps of a fast chain. */
const FEW_BLOCKS = { ...PLANS.publicnode.state, max: 16 }

/** The nodes, which seeds take in turn. */
const NODES: ReadonlyArray<{ readonly name: string; readonly plan?: Plan }> = [
  { name: "is an archive with traces" },
  { name: "serves the logs of ten blocks at a time, and no traces", plan: PLANS.alchemy },
  { name: "is an archive with traces" },
  { name: "keeps only its newest blocks", plan: { ...PLANS.publicnode, state: FEW_BLOCKS, history: FEW_BLOCKS } },
]

/** Returns the differences between what the pager got and what the manual promises. */
export const playWatch = (seed: number, print?: (text: string) => void): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const clock = new IdleClock(START)
    const trace = print && ((text: string) => print(`${clockTime(clock.now)} ${text}`))
    const contracts = new Contracts(START - FIRST_BLOCKS * BLOCK_SECONDS)
    const node = yield* simulatedNode(contracts.chain)
    node.fault = (method, [address]) =>
      method === "eth_getCode" ? { result: codeAt(address.toLowerCase()) } : undefined
    const { name, plan } = NODES[seed % NODES.length]!
    if (plan !== undefined) enforce(plan, node, () => clock.now * 1000)
    trace?.(`The node ${name}`)

    const server = new Server({ seed, clock, node, database: yield* temporaryDatabase(undefined), trace })
    const acts: Acts = { watched: [], silences: [], outages: [], servesAllLogs: plan === undefined }
    const say = (text: string) => trace?.(text)
    const script = new Script({ random: new Random(seed, "watch"), clock, contracts, server, acts, say })
    yield* Effect.promise(() => script.play(seed % 9 === 7))

    const { violations, due } = judge(new History(contracts.chain), acts, server)
    say(`${due} losses and takeovers had to page, and the pager got ${server.pages.length} triggers`)
    const crashes = server.faults.filter(({ cause }) => cause === "job_failing").map(({ text }) => text)
    return [...crashes, ...violations]
  }).pipe(
    Effect.scoped,
    Effect.catchCause((cause) => Effect.succeed([`the life broke off: ${String(cause)}`])),
    Effect.runPromise,
  )
