import type { Cursor } from "../../../model/cursor.ts"
import { type EventTerms, goesToOutbox } from "../../events.ts"
import type { Invalidation, NewInvalidation, Retracted } from "../../storage.ts"
import { bulkInsert } from "./bulk-insert.ts"
import { makeCutGates } from "./cut-gates.ts"
import type { NetworkRow } from "../../network-row.ts"
import {
  nextCursor,
  type InvalidationTuple,
  noStep,
  RetractProgress,
  type CanonicalTuple,
  type Step,
  toInvalidation,
} from "../../retracting.ts"
import { makeEvents } from "./events.ts"
import { letterSql } from "../../operations/dead-letters.ts"
import type { Group } from "../group.ts"
import { type Native, rows } from "../native.ts"
import { byPosition } from "./runner.ts"
import { deliveryColumns, sql } from "./sql.ts"

type SinkTuple = readonly [sink: string]

export const makeInvalidationRead = (native: Native): ((network: string) => Invalidation | null) => {
  const read = rows<InvalidationTuple>(native, sql.invalidation)
  return (network) => toInvalidation(read.get(network))
}

export const makeRetract = (native: Native) => {
  const invalidation = makeInvalidationRead(native)
  const put = native.prepare(sql.putInvalidation)
  const standing = rows<CanonicalTuple>(native, sql.standing)
  const standingMembers = rows<CanonicalTuple>(native, sql.standingMembers)
  const endMatch = native.prepare(sql.endMatch)
  const cancelOrDiscard = native.prepare(sql.cancelOrDiscard)
  const endLetters = native.prepare(sql.endLetters)
  const attemptedSinks = rows<SinkTuple>(native, sql.attemptedSinks)
  const reviveDead = native.prepare(byPosition(letterSql.reviveDead.sqlite).text)
  const retracted = native.prepare(sql.retracted)
  const cutGates = makeCutGates(native)
  const events = makeEvents(native)
  const deliveryRows = bulkInsert(native, "deliveries", deliveryColumns)
  const progress = new RetractProgress()

  const findCanonical = (network: NetworkRow, { primary, secondary }: Cursor, limit: number) =>
    standing.all(network.id, primary, secondary, limit)

  /** Retracts matches: drops their undelivered rows and adds a retraction for each sink that may have received them. */
  const end = (
    group: Group,
    network: NetworkRow,
    matches: ReadonlyArray<CanonicalTuple>,
    terms: EventTerms | undefined,
    now: number,
  ): number => {
    const shown = matches.filter(([, , , position]) => position !== null).length
    let position = shown === 0 ? 0 : network.takePositions(shown)
    const insert = deliveryRows()
    const toOutbox: Array<number> = []
    for (const [pk, ownPrimary, ownSecondary, shownAt, keptPrimary, keptSecondary] of matches) {
      const primary = keptPrimary ?? ownPrimary
      const secondary = keptSecondary ?? ownSecondary
      endMatch.run(shownAt === null ? null : position++, pk)
      cancelOrDiscard.run(now, network.id, primary, pk)
      endLetters.run(network.id, primary, pk)
      for (const [sink] of attemptedSinks.all(network.id, primary, pk)) {
        const seq = group.take("delivery", 1)
        const isOutbox = goesToOutbox(sink, terms)
        if (isOutbox) toOutbox.push(pk)
        insert.add(
          seq,
          network.id,
          sink,
          pk,
          "retracted",
          primary,
          secondary,
          isOutbox ? "delivered" : "pending",
          0,
          0,
          null,
          now,
          isOutbox ? now : null,
          null,
          null,
          null,
          null,
        )
      }
    }
    insert.flush()
    if (terms !== undefined) events.retract(group, toOutbox, terms, now)
    return shown
  }

  return {
    invalidate: (network: NetworkRow, { from, cause, moveStart }: NewInvalidation): void => {
      put.run(network.id, from.primary, from.secondary, cause)
      if (moveStart === true) network.lowerStart(from)
    },

    retract: (group: Group, network: NetworkRow, limit: number, terms: EventTerms | undefined, now: number): Step => {
      const recorded = invalidation(network.id)
      if (recorded === null || recorded.retracted) return noStep(network)
      const { from } = recorded
      const first = nextCursor(from)
      const start = progress.next(network, from)
      // An emission may span the invalidated cursor. Retract its earlier members first, while the later ones are still
      // canonical.
      const members = standingMembers.all(
        network.id,
        first.primary,
        first.secondary,
        first.primary,
        first.secondary,
        limit,
      )
      const matches = members.length === limit ? [] : findCanonical(network, start, limit - members.length)
      const shown = end(group, network, [...members, ...matches], terms, now)
      const ended = members.length + matches.length
      const left = limit - ended
      const revived = left === 0 ? 0 : reviveDead.run(network.id, first.primary, first.secondary, left).changes
      const cut = revived === left ? 0 : cutGates(network.id, from, left - revived)
      const step = { matches: ended, feedPosition: network.feedPosition, shown }
      if (revived + cut === left) {
        const last = matches.at(-1)
        const next = last === undefined ? start : { primary: last[1], secondary: last[2] }
        return { retracted: { ...step, done: false }, reached: { epoch: network.epoch, from, next } }
      }
      // A late match may have been minted before the cursor that the steps have reached.
      const done = findCanonical(network, first, 1).length === 0
      if (done) retracted.run(network.id)
      return { retracted: { ...step, done }, reached: null }
    },

    remember: (network: string, step: Step): Retracted => progress.remember(network, step),
  }
}
