import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { evm, filesOf, makeService, plainAction, standingAction } from "./service.ts"

const BOTH = ["first", "second"]
const credit = standingAction("credit", BOTH)

const CASES = [
  { when: "one action counts their payments", isSafe: true },
  { when: "a chat hears of them too", sinks: ["actions", "chat"], isSafe: true },
  { when: "one does not include the payment", include: [] },
  { when: "they also reach a receiver", sinks: ["actions", "ledger"] },
  { when: "they also reach another kind of action", actions: [credit, plainAction("mail", BOTH)] },
  { when: "each has its own action", actions: BOTH.map((id) => standingAction(id, [id])) },
].map((one) => ({ isSafe: false, include: ["payment"], sinks: ["actions"], actions: [credit], ...one }))

const assertAlarm = (text: string, isSafe: boolean) =>
  isSafe ? assert.notInclude(text, "twice") : assert.match(text, /twice.*payment.*receive/)

it.live.each(CASES)(
  "monitors of the coin and of all tokens are safe ($isSafe) if $when",
  ({ isSafe, include, sinks, actions }) =>
    Effect.gen(function* () {
      const { release, network, monitor, faults } = yield* makeService(yield* evm())
      const to = addressOf(3)
      const monitors = [
        monitor("eth", {
          id: "first",
          sinks,
          selector: { kind: "native_transfer", depth: "transaction", to, include },
        }),
        monitor("eth", {
          id: "second",
          sinks,
          selector: { kind: "event", event: TRANSFER, args: { to }, include: ["payment"] },
        }),
      ]
      yield* release({ resources: { networks: [network("eth", 1)], monitors }, actions })
      assertAlarm((yield* faults("matches_repeated")).map(({ text }) => text).join(), isSafe)
    }),
)

it.live.each(CASES)(
  "a monitor and its renamed copy are safe ($isSafe) if $when",
  ({ isSafe, include, sinks, actions }) =>
    Effect.gen(function* () {
      const { release, on, withPayment, faults } = yield* makeService(yield* evm())
      const folder = (id: string) =>
        filesOf(on("eth", 1, { id, sinks, selector: { ...withPayment.selector, include } }))
      const { resources } = yield* release({ actions })
      yield* resources.applySeeds(folder("first"))
      assertAlarm((yield* resources.applySeeds(folder("second"))).warnings.join(), isSafe)
      const [leftover] = yield* faults("resource_left_over")
      assertAlarm(`${leftover!.text} ${leftover!.remedy}`, isSafe)
    }),
)

it.live("two networks of one chain warn while an action waits longer on one of them", () =>
  Effect.gen(function* () {
    const { release, network, monitor, withPayment, faults } = yield* makeService(yield* evm())
    const resources = {
      networks: [network("first", 1), network("second", 1, { confirmations: 12 })],
      monitors: BOTH.map((id) => monitor(id, { id, sinks: ["actions"], ...withPayment })),
    }
    const warned = Effect.map(faults("monitor_warning"), (all) =>
      all.flatMap(({ resource, text }) => (text.includes("confirmations to 12") ? resource : [])),
    )
    const started = yield* release({ resources, actions: [credit] })
    assert.deepStrictEqual(yield* warned, ["first"])
    yield* started.resources.updateMonitor({ id: "second", enabled: false })
    assert.isEmpty(yield* warned)
    yield* release({ resources, actions: [standingAction("credit", BOTH, { confirmations: 12 })] })
    assert.isEmpty(yield* warned)
  }),
)
