import { assert, it } from "@effect/vitest"
import { Effect, Record } from "effect"
import { startSafeService } from "../../../../support/safe-service.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { type Call, deployDelay, deployGovernor, deployMultiSend, deployTimelock, VOTE } from "./queues.ts"
import { ALICE, BOB, proposalsIn } from "./safe/safe-watch.ts"

/** The level of each act on a node that can run calls ahead of time. */
const LEVELS = {
  handover: "critical",
  upgrade: "critical",
  drain: "critical",
  swap: "critical",
  hidden: "critical",
  fee: "warning",
  payroll: "warning",
} as const

const NOT_RUN = /not run/

const NODES = [
  { node: "runs calls ahead", canRun: true, levels: LEVELS },
  { node: "cannot run calls ahead", canRun: false, levels: { ...LEVELS, hidden: "warning" } },
] as const

const startJudgedQueue = Effect.fnUntraced(function* (canRun: boolean, networkConfig: object = {}) {
  const harness = yield* startQueueWatch({ networkConfig })
  if (!canRun) harness.node.fateOf = (request) => (request.includes("eth_simulateV1") ? "fail" : "answer")
  return harness
})

for (const { node, canRun, levels } of NODES) {
  for (const [name, deploy] of [
    ["OpenZeppelin's timelock", deployTimelock],
    ["Zodiac's Delay", deployDelay],
  ] as const)
    it.live(`in ${name}, harm pages while it waits and routine warns, on a node that ${node}`, () =>
      Effect.gen(function* () {
        const harness = yield* startJudgedQueue(canRun)
        const queue = yield* wait(() => deploy(harness.chain))
        const { acts, watch } = yield* harness.deployProtocol(queue.executor, queue.executor !== queue.address)
        yield* watch("all")
        const calls = yield* Effect.all(Record.map(acts, (act) => wait(() => queue.schedule(...act))))
        for (const act of Record.keys(acts)) {
          const text = yield* harness.story(calls[act], levels[act])
          assert.match(text, /scheduled a call that .*\. It can run in .*, from .*\. Sent by 0xf39F…2266/)
          assert.strictEqual(NOT_RUN.test(text), !canRun, text)
        }
        assert.deepStrictEqual(yield* harness.finalStories(queue, Object.values(calls)), Object.values(levels))
        assert.lengthOf(harness.pages(), Object.values(levels).filter((level) => level === "critical").length)
      }),
    )

  it.live(`in a Safe's queue, harm pages while it waits and routine warns, on a node that ${node}`, () =>
    Effect.gen(function* () {
      const service = yield* startSafeService()
      const harness = yield* startJudgedQueue(canRun, { safe_service: { url: service.url } })
      const { deploySafe, propose } = proposalsIn(harness.chain, service)
      const safe = yield* deploySafe([ALICE.address, BOB.address], 2)
      const batchOf = yield* wait(() => deployMultiSend(harness.contracts))
      const { acts, watch } = yield* harness.deployProtocol(safe, true)
      yield* watch("all")
      const proposals = yield* Effect.all(
        Record.map(acts, (calls: ReadonlyArray<Call>) => {
          const { to, data, isDelegate } = calls.length === 1 ? calls[0]! : batchOf(calls)
          return propose(safe, { to, data, operation: isDelegate ? 1 : 0 })
        }),
      )
      for (const act of Record.keys(acts)) {
        const text = yield* harness.story({ id: proposals[act].safeTxHash }, levels[act])
        assert.strictEqual(NOT_RUN.test(text), !canRun, text)
      }
    }),
  )

  it.live(`a stranger's harmful proposal pages only once it has passed, on a node that ${node}`, () =>
    Effect.gen(function* () {
      const harness = yield* startJudgedQueue(canRun)
      const governor = yield* wait(() => deployGovernor(harness.chain))
      const { acts, watch } = yield* harness.deployProtocol(governor.executor, false)
      yield* watch("all")
      const proposals = yield* Effect.all(Record.map(acts, (act) => wait(() => governor.propose(act))))
      for (const proposal of Object.values(proposals))
        assert.match(yield* harness.story(proposal, "warning"), /only if it passes the vote.*Proposed by 0x3C44…93BC/)

      yield* harness.pass(VOTE)
      for (const act of Record.keys(acts)) {
        const text = yield* harness.story(proposals[act], "warning", levels[act])
        assert.include(text, "has passed")
        assert.strictEqual(NOT_RUN.test(text), !canRun, text)
      }
    }),
  )
}
