import { Effect, type Scope } from "effect"
import { scanPrimary } from "../backtest/scan.ts"
import type { Cursor } from "../model/cursor.ts"
import type { JsonObject } from "../model/fields.ts"
import type { MonitorDefinition, NetworkDefinition } from "../model/resource.ts"
import { isHit } from "../pipeline/alerts/pieces.ts"
import { Findings } from "../pipeline/findings.ts"
import { type ActiveMonitor, interestOf } from "../pipeline/interest-versions.ts"
import { matchEvents } from "../pipeline/matcher.ts"
import { skippedText } from "../pipeline/skipped.ts"
import type { Egress } from "../plugin/egress.ts"
import type { SourceError } from "../plugin/error.ts"
import { SourceRefused } from "../plugin/error.ts"
import type { Plugins } from "../plugin/registry.ts"
import type { Secrets } from "../plugin/secrets.ts"
import type { StorageError } from "../storage/error.ts"
import type { Storage } from "../storage/storage.ts"
import { Refused } from "../definitions/error.ts"
import { buildSource } from "../network/source-runner.ts"
import type { MatchView } from "../definitions/views.ts"

/**
 * What a monitor would match in one primary, before its gate. Uses a temporary source, and stores and sends nothing.
 *
 * @param start where the network started; null if it has not
 */
export const testMonitor = Effect.fnUntraced(function* (
  network: NetworkDefinition,
  monitor: MonitorDefinition,
  active: ActiveMonitor,
  primary: number,
  start: Cursor | null,
): Effect.fn.Return<
  ReadonlyArray<MatchView>,
  Refused | SourceError | StorageError,
  Storage | Plugins | Egress | Secrets | Scope.Scope
> {
  const source = yield* buildSource(network).pipe(
    Effect.mapError((cause) => new SourceRefused({ reason: cause.reason, cause })),
  )
  const begun = start === null ? {} : { start }
  const batches = yield* scanPrimary(source, network.id, primary, interestOf(active), { sampleEnd: true, ...begun })
  const skipped = batches.flatMap((batch) => batch.skipped ?? [])
  if (skipped.length > 0) {
    const problems = skipped.map((one) => ({ path: "selector", message: skippedText(one) }))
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
