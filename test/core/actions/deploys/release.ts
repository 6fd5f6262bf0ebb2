/* A program whose releases differ in their actions and monitors. Run by itself, it starts the release in its arguments. */
import { randomUUID } from "node:crypto"
import { Console, Effect, type Layer, Schema } from "effect"
import { Action, Blockwatcher, EventStore, EventType, layerPostgres, Match } from "../../../../core/index.ts"
import type { DeclaredConfirmations } from "../../../../core/model/confirmations.ts"
import type { EngineSettings } from "../../../../core/runtime/engine/settings.ts"
import type { Storage } from "../../../../core/storage/storage.ts"
import { sourceThatRuns } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { Credit, entities, prepare } from "../program.ts"

export const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Number })

export interface Release {
  /** The monitors of each ledger's action. The monitors `usdc` and `usdc-2` both match the events named `usdc`. */
  readonly ledgers?: Readonly<Record<string, ReadonlyArray<string>>>
  /** The actions that subscribe to withdrawals. */
  readonly payers?: ReadonlyArray<string>
  readonly confirmations?: DeclaredConfirmations
  /** The config of a second network, which then has the monitors. */
  readonly secondNetwork?: object
  /** Monitors that are in `resources` without a ledger, and so without the sink `actions`. */
  readonly watched?: ReadonlyArray<string>
  /** Whether the source reads on without waiting for each commit. It then counts no confirmations. */
  readonly readsAhead?: boolean
  readonly prune?: boolean
  readonly service?: string
  readonly retired?: ReadonlyArray<string>
  /** The former names of each action that has any. */
  readonly formerly?: Readonly<Record<string, ReadonlyArray<string>>>
  readonly settings?: Pick<Partial<EngineSettings>, "actionConcurrency" | "unknownActionTimeoutMs">
}

/** How many blocks after it make a block finalized. */
const FINALITY = 4

const confirmingSource = (feed: ScriptedFeed) =>
  sourceThatRuns(feed, (script, given) => {
    // Until a source has asked, the runtime reports that it cannot count confirmations.
    given.waits!()
    return script({
      ...given,
      emit: Effect.fnUntraced(function* (batch) {
        const latest = batch.upTo.primary
        yield* given.emit(batch)
        const isFinalityWanted = given.waits!().includes("finalized")
        yield* given.confirm!({ latest, ...(isFinalityWanted && { finalized: latest - FINALITY }) })
      }),
    })
  })

/** A run that adds a row with its action as the tenant. The row has no key that could hide a repeat. */
const book = (action: string, amount: string) => async (context: any) =>
  void context.em.create(Credit, { id: randomUUID(), tenant: action, amount })

export const layerOf = (
  storage: Layer.Layer<Storage, unknown>,
  feed: ScriptedFeed,
  {
    ledgers = {},
    payers = [],
    watched = [],
    readsAhead = false,
    prune = false,
    secondNetwork,
    service,
    retired,
    formerly = {},
    settings = {},
    ...waits
  }: Release,
) =>
  Blockwatcher.layer({
    storage,
    eventStore: EventStore.layerRuntime({ entities, prepare }),
    plugins: [readsAhead ? scriptedSource(feed) : confirmingSource(feed)],
    service,
    retired,
    settings,
    actions: [
      ...Object.entries(ledgers).map(([name, monitors]) =>
        Action.whileStanding({
          ...waits,
          name,
          formerly: formerly[name],
          on: monitors.map((id) => Match.of(id, Schema.Unknown)),
          apply: book(name, "1"),
          revert: book(name, "-1"),
        }),
      ),
      ...payers.map((name) => Action.async({ name, formerly: formerly[name], on: Withdrawal, run: book(name, "1") })),
    ],
    prune,
    resources: {
      networks: [
        { id: "test", module: "scripted", config: {} },
        ...(secondNetwork ? [{ id: "two", module: "scripted", config: { ...secondNetwork } }] : []),
      ],
      monitors: Array.from(new Set([...Object.values(ledgers).flat(), ...watched]), (id) => ({
        id,
        network: secondNetwork ? "two" : "test",
        selector: { name: id.split("-")[0] },
        sinks: watched.includes(id) ? [] : ["actions"],
      })),
    },
  })

if (import.meta.main) {
  const layer = layerOf(layerPostgres({ url: process.argv[2]! }), new ScriptedFeed(), JSON.parse(process.argv[3]!))
  const running = Effect.andThen(Console.log("has started"), Effect.never)
  await Effect.runPromise(Effect.provide(running, layer))
}
