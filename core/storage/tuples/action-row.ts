import type { NewEvent } from "../events.ts"

/** A delivery to the outbox sink with the fields of its event, in the column order of both databases. */
export type ActionRowTuple = readonly [
  seq: number,
  kind: "match" | "retracted",
  monitor: string,
  pk: number,
  matchId: string,
  life: number,
  primary: number,
  emission: string | null,
]

export const toNewEvent = ([, , monitor, pk, matchId, life, primary, emission]: ActionRowTuple): NewEvent => ({
  monitor,
  pk,
  matchId,
  life,
  primary,
  emission,
})
