import { Effect, Option, Schema } from "effect"
import { fromBase64Url, toBase64Url } from "../../base/base64url.ts"
import { InvalidPosition } from "../../definitions/error.ts"
import type { MatchView } from "../../definitions/views.ts"
import { jsonSize } from "../../model/json-size.ts"
import { type AlertPlace, type OpenAlert, Storage } from "../../storage/storage.ts"
import type { AlertPage, AlertsRequest } from "./item.ts"
import { clampPage, MAX_PAGE, MAX_PAGE_SIZE, PageSize } from "./page-size.ts"
import { awaitSlice } from "./time-slices.ts"

const parsePlace = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Tuple([Schema.String, Schema.Int, Schema.Int, Schema.Int, Schema.String])),
)

const cursorOf = (place: AlertPlace): string => toBase64Url(JSON.stringify(place))

const placeOf = (cursor: string): Effect.Effect<AlertPlace, InvalidPosition> =>
  Option.match(parsePlace(fromBase64Url(cursor)), {
    onSome: Effect.succeed,
    onNone: () =>
      Effect.fail(
        new InvalidPosition({
          reason: "this is not a cursor of alerts: pass the cursor of an alert, or null to begin with the first",
        }),
      ),
  })

export const firingMatch = ({ id, alert, monitor, network, event, cursor, time }: OpenAlert): MatchView => ({
  id,
  monitor,
  network,
  event,
  alert,
  cursor,
  time,
})

const sizeOf = ({ event }: OpenAlert): number => jsonSize(event, MAX_PAGE_SIZE)

/** A page of the firing matches of open alerts. */
export const alertsPage = Effect.fn("Feed.alerts")(function* ({ first, after, ...filter }: AlertsRequest) {
  const storage = yield* Storage
  const limit = clampPage(first)
  const size = new PageSize(MAX_PAGE, sizeOf)
  const items: Array<AlertPage["items"][number]> = []
  let place = after == null ? null : yield* placeOf(after)
  let payload = 0
  let hasNextPage = false
  for (let isFull = true; isFull && !hasNextPage;) {
    yield* awaitSlice
    const wanted = Math.min(size.limit, limit + 1 - items.length)
    const step = yield* storage.openAlerts(filter, place, wanted)
    isFull = step.length === wanted
    size.adaptTo(step)
    for (const alert of step) {
      hasNextPage = items.length === limit || payload >= MAX_PAGE_SIZE
      if (hasNextPage) break
      place = alert.place
      payload += sizeOf(alert)
      items.push({ cursor: cursorOf(place), match: firingMatch(alert) })
    }
  }
  const totalCount = yield* storage.openAlertCount(filter)
  return { items, hasNextPage, endCursor: items.at(-1)?.cursor ?? null, totalCount } satisfies AlertPage
})
