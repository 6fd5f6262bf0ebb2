/*
 * Pages through the deliveries of several stores, newest first. The stores interleave, so a cursor holds the id of the
 * last delivery from each, as in `runtime:7,program:3`.
 */
import type { DeliveriesRequest, DeliveryView } from "./views.ts"

export const idsIn = (cursor: string | null): ReadonlyArray<string> => cursor?.split(",") ?? []

/** The cursor after each delivery of a page. In the usual order, that is its id. */
export const cursorsOf = (
  { after = null, newestFirst }: DeliveriesRequest,
  page: ReadonlyArray<DeliveryView>,
): ReadonlyArray<string> => {
  if (!newestFirst) return page.map(({ id }) => id)
  let ids = idsIn(after)
  return page.map(({ id, store }) => {
    ids = [...ids.filter((other) => !other.startsWith(`${store}:`)), id]
    return ids.join(",")
  })
}

/** Merges the pages of stores by time. Each keeps its order even if hosts' clocks differ, or a cursor would skip rows. */
export const interleave = (pages: ReadonlyArray<ReadonlyArray<DeliveryView>>): ReadonlyArray<DeliveryView> =>
  pages
    .flatMap((page) => {
      let time = Infinity
      return page.map((delivery) => ({ delivery, time: (time = Math.min(time, delivery.createdAt)) }))
    })
    .toSorted((a, b) => b.time - a.time)
    .map(({ delivery }) => delivery)
