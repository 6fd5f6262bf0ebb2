import { Effect, type Scope } from "effect"
import { resolveRange } from "../../history/backtest/range.ts"
import { scanPrimary } from "../../history/backtest/scan.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { isHit } from "../../flow/pipeline/alerts/pieces.ts"
import { Findings } from "../../flow/pipeline/findings.ts"
import { interestOf } from "../../flow/pipeline/interest-versions.ts"
import { matchEvents } from "../../flow/pipeline/matcher.ts"
import { skippedText } from "../../flow/pipeline/skipped.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { type NotFound, Refused } from "../../definitions/error.ts"
import type { MatchView } from "../../definitions/views.ts"
import type { Backtests } from "./backtests.ts"

/**
 * What a valid monitor would match in one primary, before its gate. It stores and sends nothing. The source gets no
 * stored records, so every call searches a factory's past again.
 */
export const testMonitor = Effect.fnUntraced(function* (
  backtests: Backtests,
  monitor: MonitorDefinition,
  given: number | undefined,
): Effect.fn.Return<ReadonlyArray<MatchView>, Refused | NotFound | SourceError | StorageError, Storage | Scope.Scope> {
  const { network, monitors, source: build } = yield* backtests.prepare([monitor], "tested")
  const { active } = monitors[0]!
  const start = (yield* (yield* Storage).pipeline(network.id))?.start ?? null
  const source = yield* build
  const primary = given ?? (yield* resolveRange(source, { last: 1 }, null)).to
  const begun = start === null ? {} : { start }
  const batches = yield* scanPrimary(source, network.id, primary, interestOf(active), { sampleEnd: true, ...begun })
  const skipped = batches.flatMap((batch) => batch.skipped ?? [])
  if (skipped.length > 0) {
    const problems = skipped.map((one) => ({
      path: "selector",
      message: skippedText(one, active.compiled.skipped.noun),
    }))
    return yield* new Refused({ resource: `monitor "${monitor.id}"`, problems })
  }
  const events = batches.flatMap((batch) => batch.events)
  const report = matchEvents(network.id, new Map([[monitor.id, active.compiled]]), () => [], events, null)
  const hits = report.observations.filter(isHit).flatMap(({ show, cursor, time }): ReadonlyArray<MatchView> => {
    const shown = show()
    return shown === null ? [] : [{ ...shown, monitor: monitor.id, network: network.id, cursor, time }]
  })
  const [failure] = report.failures
  if (failure !== undefined) {
    const problems = [{ path: failure.path, message: failure.reason }]
    return yield* new Refused({ resource: `monitor "${monitor.id}"`, problems })
  }
  const lost = report.undecodable.find((event) => event.monitors.length > 0)
  if (lost !== undefined) {
    const problems = [{ path: "selector", message: `an event does not decode: ${lost.reason}` }]
    return yield* new Refused({ resource: `monitor "${monitor.id}"`, problems })
  }
  const findings = new Findings()
  for (const { decoding = [], upTo } of batches) for (const one of decoding) findings.noteDecoding(one, upTo.primary)
  const undecoded = findings.problems("error").map((message) => ({ path: "selector", message }))
  if (report.matches.length + hits.length === 0 && undecoded.length > 0) {
    return yield* new Refused({ resource: `monitor "${monitor.id}"`, problems: undecoded })
  }
  const matches = report.matches.map(({ payload, cursor, time }): MatchView => {
    const match: { id: string; monitor: string; network: string; event: JsonObject } = JSON.parse(payload)
    return { ...match, cursor, time }
  })
  return [...matches, ...hits]
}, Effect.scoped)
