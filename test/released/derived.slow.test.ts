/*
 * Derives each recorded watch again from the inspections that its release stored. No node is asked.
 *
 * Their fingerprint is a hash of all that the release's presets generated from them by default. If it is the same today,
 * today's presets read the old facts as the release did.
 */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { deriveAddress } from "../../core/alarms/watches/derive.ts"
import { makeDraft } from "../../core/alarms/watches/draft.ts"
import { makeMonitorGenerator } from "../../core/alarms/watches/monitor-generator.ts"
import { unpack } from "../../core/alarms/watches/packing.ts"
import { isDerivationDue } from "../../core/alarms/watches/schedule.ts"
import { stateOf } from "../../core/alarms/watches/state.ts"
import { unpackInspections } from "../../core/alarms/watches/stored-inspections.ts"
import { makeTargets, type WatchTarget } from "../../core/alarms/watches/targets.ts"
import { Holds } from "../../core/flow/hold/holds.ts"
import { FeedHub } from "../../core/history/feed/hub.ts"
import { layerSqlite } from "../../core/index.ts"
import { Egress } from "../../core/plugin/egress.ts"
import { Plugins } from "../../core/plugin/registry.ts"
import { Secrets } from "../../core/plugin/secrets.ts"
import { Engine } from "../../core/runtime/engine/engine.ts"
import { defaultSettings } from "../../core/runtime/engine/settings.ts"
import { makeBacktests } from "../../core/services/trials/backtests.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { isSince, type Release, RELEASES } from "./releases.ts"
import { unpackToFile } from "./unpack.ts"

const DATABASES: ReadonlyArray<readonly [Release, string]> = [
  ...RELEASES.filter((release) => isSince(release, "0.5.0")).map((release) => [release, "sqlite.db"] as const),
  ["0.6.0", "waiting.db"],
  ["0.7.0", "planned.db"],
  ["0.8.0", "controlled.db"],
]

/** The monitors that waited for their backtest when 0.7.0 stopped, by the key of their address. They start at once. */
const HELD_BACK: Readonly<Record<string, Array<string>>> = {
  "planned 0x9a676e781a523b5d0c0e43731313a708cb607508": [
    "planned-9a677508-paused",
    "planned-9a677508-paused-silently",
    "planned-9a677508-supply-changed",
  ],
}

/** An engine whose networks do not start. */
const engineOver = (path: string) =>
  Engine.layer(defaultSettings).pipe(
    Layer.provideMerge(Layer.merge(FeedHub.layer, Holds.layer({ isTest: false }))),
    Layer.provideMerge(layerSqlite({ path })),
    Layer.provideMerge(Plugins.layer({ plugins: [evmRpc], directories: [], reload: false })),
    Layer.provideMerge(Egress.layer({ loopback: true, allow: [] })),
    Layer.provideMerge(Layer.provide(Secrets.layer, NodeFileSystem.layer)),
  )

/** Derives an address without storing the result. `written` lists the monitors that would be created or changed. */
const deriveAgain = Effect.fnUntraced(function* (target: WatchTarget) {
  const { catalog } = yield* Engine
  const previous = catalog.watches.derivations.get(target.key)!
  const generator = yield* makeMonitorGenerator(
    yield* makeBacktests(),
    catalog.networks.get(target.network)!.definition,
  )
  const { findings } = stateOf(previous)
  const [, inspected] = unpack(findings)
  const draft = yield* makeDraft(target.network)
  const inputs = { target, previous, inspected, backtested: undefined, marks: undefined, headWhenAdded: undefined }
  const next = yield* deriveAddress(generator, draft, { ...inputs, now: previous.inspectedAt! })
  return {
    isDue: yield* isDerivationDue(catalog, target, previous),
    hasSameFingerprint: (yield* unpackInspections(generator, findings)).inspections.size > 0,
    stored: previous.monitors,
    derived: next.monitors,
    written: draft.changed().map(({ stored }) => stored.definition.id),
    problems: next.problems,
  }
})

it.live.each(DATABASES)("the watches of %s in %s derive the monitors that were stored", ([release, file]) =>
  Effect.gen(function* () {
    const engine = yield* Layer.build(engineOver(yield* unpackToFile(release, file)))
    const targets = [...makeTargets(Context.get(engine, Engine).catalog.watches)().values()].flat()
    assert.isNotEmpty(targets)
    for (const target of targets) {
      const { stored, ...outcome } = yield* Effect.provideContext(deriveAgain(target), engine)
      const owed = HELD_BACK[target.key] ?? []
      const derived = [...stored, ...owed].toSorted()
      assert.isNotEmpty(derived, target.key)
      assert.deepStrictEqual(
        outcome,
        { isDue: owed.length > 0, hasSameFingerprint: true, derived, written: owed, problems: [] },
        target.key,
      )
    }
  }),
)
