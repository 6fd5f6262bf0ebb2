import { assert, describe, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/sqlite"
import { Context, Effect, Exit, type Layer, Scope } from "effect"
import { Actions, EventStore } from "../../../../core/index.ts"
import { TestKit } from "../../../../core/testing/index.ts"
import { commandsIn, faultsIn } from "../../../support/advice.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { databaseFile, startRuntime } from "../../../support/runtime.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { bitcoin, type Chain, evm, solana, standingAction } from "../../services/moves/service.ts"

interface Release {
  /** The first block of each network. The monitor is on the first network. */
  readonly starts: Readonly<Record<string, number>>
  readonly losesDatabase?: true
}

/** A program with a database of its own, which has credited payments in the blocks `first` and `newest`. */
const credited = Effect.fnUntraced(function* (chain: Chain) {
  const [dbName, outer] = [yield* databaseFile, yield* Effect.scope]
  const orm = yield* wait(() => MikroORM.init({ dbName, entities: [], discovery: { warnWhenNoEntities: false } }))
  yield* Effect.addFinalizer(() => wait(() => orm.close()))
  let [path, scope, amount] = [yield* databaseFile, yield* Scope.fork(outer), 0]
  const pay = () => chain.pay(++amount)
  const stop = Effect.suspend(() => Scope.close(scope, Exit.void))
  const optionsOf = (starts: Release["starts"]) => ({
    eventStore: EventStore.layer(orm) as Layer.Layer<EventStore>,
    plugins: [chain.plugin],
    actions: [standingAction("credit", ["deposits"])],
    prune: true,
    resources: {
      networks: Object.entries(starts).map(([id, start]) => ({
        id,
        module: chain.plugin.name,
        config: { ...chain.config, start },
      })),
      monitors: [{ id: "deposits", network: Object.keys(starts)[0]!, selector: chain.selector, sinks: ["actions"] }],
    },
  })
  /** Replaces the running release, and lets the new one credit a payment. */
  const release = Effect.fnUntraced(function* ({ starts, losesDatabase }: Release) {
    yield* stop
    if (losesDatabase) path = yield* databaseFile
    scope = yield* Scope.fork(outer)
    const head = pay()
    const runtime = yield* Scope.provide(startRuntime({ ...optionsOf(starts), path }), scope)
    const actions = Context.get(runtime, Actions)
    yield* waitForCheckpoint(runtime, Object.keys(starts)[0]!, head)
    yield* waitFor("all are credited", actions.list({}), ({ deliveries }) =>
      deliveries.every(({ state }) => state === "succeeded"),
    )
    const faults = (yield* faultsIn(runtime)).filter(({ cause }) => cause === "action_blocks_skipped")
    return { actions, head, faults, commands: faults.flatMap(({ remedy }) => commandsIn(remedy)) }
  })
  const first = pay()
  const { head: newest, faults } = yield* release({ starts: { main: first } })
  assert.isEmpty(faults)
  yield* stop
  return { orm, optionsOf, release, stop, pay, first, newest }
})

const commandsFor = (network: string, from: number) => [
  `blockwatcher reconcile --network ${network} --action credit --from ${from}`,
  "blockwatcher actions dismiss credit",
]

describe("a runtime that has lost its database, while the program's has stayed", () => {
  for (const [name, makeChain] of Object.entries({ evm, bitcoin, solana })) {
    it.live(`has a fault for the skipped blocks until it is dismissed, on ${name}`, () =>
      Effect.gen(function* () {
        const { release, pay, first } = yield* credited(yield* makeChain())
        const skipped = pay()
        const starts = { main: skipped + 1 }
        const { faults } = yield* release({ starts, losesDatabase: true })
        assert.deepStrictEqual(
          faults.map(({ severity, resource }) => [severity, resource]),
          [["critical", "credit"]],
        )
        const { actions, commands } = yield* release({ starts })
        assert.deepStrictEqual(commands, commandsFor("main", first))
        assert.include(JSON.stringify(faults), `at block ${skipped + 1}`)
        yield* actions.dismiss("credit")
        assert.strictEqual((yield* Effect.flip(actions.dismiss("credit")))._tag, "DeliveryRefused")
        assert.isEmpty((yield* release({ starts })).faults)
      }),
    )
  }

  it.live("keeps the fault through another loss, and follows a renamed network", () =>
    Effect.gen(function* () {
      const { release, stop, pay, first } = yield* credited(yield* evm())
      const skipped = pay()
      const { head } = yield* release({ starts: { main: skipped + 1 }, losesDatabase: true })
      const overlapping = yield* release({ starts: { main: head }, losesDatabase: true })
      assert.deepStrictEqual(overlapping.commands, commandsFor("main", first))
      assert.include(JSON.stringify(overlapping.faults), `at block ${skipped + 1}`)
      yield* stop
      const later = pay()
      const { commands, faults } = yield* release({ starts: { renamed: later + 1 }, losesDatabase: true })
      assert.deepStrictEqual(commands, commandsFor("renamed", first))
      assert.include(JSON.stringify(faults), `at block ${later + 1}`)
    }),
  )

  it.live("has no fault if it reads the newest applied block again, nor after a later rename or added network", () =>
    Effect.gen(function* () {
      const { release, newest } = yield* credited(yield* evm())
      assert.isEmpty((yield* release({ starts: { main: newest }, losesDatabase: true })).faults)
      assert.isEmpty((yield* release({ starts: { renamed: newest + 2 } })).faults)
      assert.isEmpty((yield* release({ starts: { renamed: newest + 2, added: newest + 3 } })).faults)
    }),
  )

  it.live("is not what a test is taken for", () =>
    Effect.gen(function* () {
      const { orm, optionsOf, release, stop, pay } = yield* credited(yield* evm())
      const starts = { main: pay() + 1 }
      const stuck = Effect.provide(
        Actions.use((actions) => actions.stuck),
        TestKit.layer(optionsOf(starts), { database: orm }),
      )
      assert.isEmpty(yield* stuck)
      assert.isNotEmpty((yield* release({ starts, losesDatabase: true })).faults)
      yield* stop
      assert.isEmpty(yield* stuck)
    }),
  )
})
