import { assert, it } from "@effect/vitest"
import { Effect, Record } from "effect"
import { wait } from "../../../../core/services/watches/refresh-world.ts"
import { startSafeService } from "../../../../support/safe-service.ts"
import { startQueueWorld } from "./queue-world.ts"
import { type Call, deployDelay, deployGovernor, deployMultiSend, deployTimelock, VOTE } from "./queues.ts"
import { ALICE, BOB, proposalsIn } from "./safe/world.ts"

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

const startWorld = Effect.fnUntraced(function* (canRun: boolean, networkConfig: object = {}) {
  const world = yield* startQueueWorld({ networkConfig })
  if (!canRun) world.node.mood.of = (request) => (request.includes("eth_simulateV1") ? "fail" : "answer")
  return world
})

for (const { node, canRun, levels } of NODES) {
  for (const [name, deploy] of [
    ["OpenZeppelin's timelock", deployTimelock],
    ["Zodiac's Delay", deployDelay],
  ] as const)
    it.live(`in ${name}, harm pages while it waits and routine warns, on a node that ${node}`, () =>
      Effect.gen(function* () {
        const world = yield* startWorld(canRun)
        const queue = yield* wait(() => deploy(world.chain))
        const { acts, watch } = yield* world.deployProtocol(queue.executor, queue.executor !== queue.address)
        yield* watch("all")
        const calls = yield* Effect.all(Record.map(acts, (act) => wait(() => queue.schedule(...act))))
        for (const act of Record.keys(acts)) {
          const text = yield* world.story(calls[act], levels[act])
          assert.match(text, /scheduled a call that .*\. It can run in .*, from .*\. Sent by 0xf39F…2266/)
          assert.strictEqual(NOT_RUN.test(text), !canRun, text)
        }
        assert.deepStrictEqual(yield* world.finalStories(queue, Object.values(calls)), Object.values(levels))
        assert.lengthOf(world.pages(), Object.values(levels).filter((level) => level === "critical").length)
      }),
    )

  it.live(`in a Safe's queue, harm pages while it waits and routine warns, on a node that ${node}`, () =>
    Effect.gen(function* () {
      const service = yield* startSafeService()
      const world = yield* startWorld(canRun, { safe_service: { url: service.url } })
      const { deploySafe, propose } = proposalsIn(world.chain, service)
      const safe = yield* deploySafe([ALICE.address, BOB.address], 2)
      const batchOf = yield* wait(() => deployMultiSend(world.contracts))
      const { acts, watch } = yield* world.deployProtocol(safe, true)
      yield* watch("all")
      const proposals = yield* Effect.all(
        Record.map(acts, (calls: ReadonlyArray<Call>) => {
          const { to, data, isDelegate } = calls.length === 1 ? calls[0]! : batchOf(calls)
          return propose(safe, { to, data, operation: isDelegate ? 1 : 0 })
        }),
      )
      for (const act of Record.keys(acts)) {
        const text = yield* world.story({ id: proposals[act].safeTxHash }, levels[act])
        assert.strictEqual(NOT_RUN.test(text), !canRun, text)
      }
    }),
  )

  it.live(`a stranger's harmful proposal pages only once it has passed, on a node that ${node}`, () =>
    Effect.gen(function* () {
      const world = yield* startWorld(canRun)
      const governor = yield* wait(() => deployGovernor(world.chain))
      const { acts, watch } = yield* world.deployProtocol(governor.executor, false)
      yield* watch("all")
      const proposals = yield* Effect.all(Record.map(acts, (act) => wait(() => governor.propose(act))))
      for (const proposal of Object.values(proposals))
        assert.match(yield* world.story(proposal, "warning"), /only if it passes the vote.*Proposed by 0x3C44…93BC/)

      yield* world.pass(VOTE)
      for (const act of Record.keys(acts)) {
        const text = yield* world.story(proposals[act], "warning", levels[act])
        assert.include(text, "has passed")
        assert.strictEqual(NOT_RUN.test(text), !canRun, text)
      }
    }),
  )
}
