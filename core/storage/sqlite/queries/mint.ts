import type { Cursor } from "../../../model/cursor.ts"
import { distinct, type Emission, emissionOf, type OpenedMatch } from "../../../gates/emission.ts"
import { latenessOf } from "../../lateness.ts"
import { countRows, rowsOf, type RowTerms } from "../../minted-rows.ts"
import type { NetworkRow } from "../../network-row.ts"
import { refuseOvertaken } from "../../operations/list-fence.ts"
import { keepRecords } from "../../operations/networks.ts"
import type { LateMintInput, Minted, MintInput, NewMatch } from "../../storage.ts"
import { bulkInsert } from "./bulk-insert.ts"
import { makeInserts } from "./inserts.ts"
import { makeGates } from "./gates.ts"
import type { Group } from "../group.ts"
import { type Native, rows } from "../native.ts"
import { matchColumns, sql } from "./sql.ts"
import { storeStates } from "../../operations/alerts.ts"
import { completeBackfilled } from "../../operations/backfill-recipients.ts"
import { advanceBackfill } from "../../operations/backfill-step.ts"
import { type ActivityTerms, countActivity } from "../../operations/monitor-activity.ts"
import { unsilence } from "../../operations/silenced.ts"
import { makeRunner } from "./runner.ts"

/** The checkpoint does not wait for late matches, and they are never minted as offered. */
interface Terms extends RowTerms, ActivityTerms {
  /** No match of the batch's range is stored yet, so that none need be looked up. */
  readonly fresh: boolean
}

export const makeMint = (native: Native) => {
  const { runQueries } = makeRunner(native)
  const anyInRange = rows<readonly [number]>(native, sql.anyInRange)
  const newestLife = rows<readonly [life: number, ended: number]>(native, sql.newestLife)
  const matchRows = bulkInsert(native, "matches", matchColumns)
  const anchorRows = bulkInsert(
    native,
    "anchors",
    "network, primary_pos, hash",
    "ON CONFLICT (network, primary_pos) DO UPDATE SET hash = excluded.hash",
  )
  const addAnchor = native.prepare(sql.addAnchor)
  const anchorAt = rows<readonly [string]>(native, sql.anchor)
  const effective = native.prepare(sql.effective)
  const passGates = makeGates(native)
  const insertsOf = makeInserts(native)

  /** The life that a match would start, or null if it is already canonical. */
  const nextLife = (network: NetworkRow, match: NewMatch): number | null => {
    const { cursor, id } = match
    const newest = newestLife.get(network.id, cursor.primary, cursor.secondary, id)
    if (newest === undefined) return network.firstLife(match.cursor)
    return newest[1] === 1 || match.isRepeat === true ? network.lifeAfter(newest[0]) : null
  }

  /** Selects the distinct matches that start a new life and pass their gate. */
  const toMint = (
    group: Group,
    network: NetworkRow,
    matches: ReadonlyArray<NewMatch>,
    { fresh, late }: Terms,
  ): ReadonlyArray<Emission> => {
    const units = passGates(group, network, distinct(matches), (match) => fresh || nextLife(network, match) !== null)
    const emissions: Array<Emission> = []
    for (const unit of units) {
      const members: Array<OpenedMatch> = []
      for (const match of unit) {
        // Hits that a gate held may be outside the batch's range.
        const life = fresh && unit.length === 1 ? network.firstLife(match.cursor) : nextLife(network, match)
        if (life !== null) members.push({ match, life })
      }
      if (members.length > 0) emissions.push(emissionOf(members, !late))
    }
    return emissions
  }

  const insert = (
    group: Group,
    network: NetworkRow,
    emissions: ReadonlyArray<Emission>,
    terms: Terms,
    now: number,
  ): Minted => {
    const counts = countRows(emissions)
    const take = (name: "match" | "delivery" | "died") => {
      const count = counts[name]
      let next = count === 0 ? 0 : group.take(name, count)
      return () => next++
    }
    let position = counts.shown === 0 ? 0 : network.takePositions(counts.shown)
    const minted = rowsOf(network.id, emissions, terms, {
      match: take("match"),
      delivery: take("delivery"),
      died: take("died"),
      shown: () => position++,
    })
    const insertMatch = matchRows()
    for (const { match, life, pk, position, emission, kept } of minted.matches) {
      insertMatch.add(
        pk,
        match.id,
        life,
        network.id,
        match.monitor,
        match.revision,
        match.cursor.primary,
        match.cursor.secondary,
        match.time,
        position,
        latenessOf(terms),
        0,
        emission,
        kept === null ? null : kept.primary,
        kept === null ? null : kept.secondary,
        match.payload,
      )
    }
    insertMatch.flush()
    const inserts = insertsOf(group, network.id)
    inserts.addDeliveries("match", minted.deliveries, now)
    inserts.addEvents(minted.events, terms, now)
    return {
      rows: minted.undelivered,
      silenced: minted.silenced,
      feedPosition: network.feedPosition,
      shown: counts.shown,
      ...runQueries(countActivity(network.id, terms, minted, now)),
    }
  }

  const isFresh = (network: string, matches: ReadonlyArray<NewMatch>): boolean => {
    const first = matches[0]?.cursor
    const last = matches.at(-1)?.cursor
    return (
      first === undefined ||
      last === undefined ||
      anyInRange.get(network, first.primary, last.primary, first.primary, first.secondary) === undefined
    )
  }

  return {
    mint: (group: Group, network: NetworkRow, input: MintInput, now: number): Minted => {
      const refusal = runQueries(refuseOvertaken(network, input))
      if (refusal !== null) return refusal
      const anchors = anchorRows()
      for (const { primary, hash } of input.anchors) anchors.add(network.id, primary, hash)
      anchors.flush()
      for (const { monitor, matchRevision, from } of input.effective) {
        effective.run(from.primary, from.secondary, monitor, network.id, matchRevision)
      }
      runQueries(keepRecords(network.id, input))
      const terms = { ...input, late: false, fresh: isFresh(network.id, input.matches) }
      const matches = runQueries(storeStates(network.id, input))
      const minted = insert(group, network, toMint(group, network, matches, terms), terms, now)
      network.advanceMinted(input.upTo)
      if (input.checkpoint !== null) network.advanceCheckpoint(input.checkpoint, now)
      return minted
    },

    mintLate: (group: Group, network: NetworkRow, input: LateMintInput, now: number): Minted => {
      for (const { primary, hash } of input.anchors) addAnchor.run(network.id, primary, hash)
      const recorded = new Map<number, string | undefined>()
      const isProven = ({ cursor, hash }: { readonly cursor: Cursor; readonly hash: string }) => {
        if (!recorded.has(cursor.primary)) {
          recorded.set(cursor.primary, anchorAt.get(network.id, cursor.primary)?.[0])
        }
        return recorded.get(cursor.primary) === hash
      }
      runQueries(keepRecords(network.id, { records: (input.records ?? []).filter(isProven) }))
      const proven = input.matches.filter(isProven)
      const terms = { ...input, late: true, offer: new Map(), durable: new Set<string>(), fresh: false }
      const alerts = input.alerts === undefined ? [] : runQueries(storeStates(network.id, input.alerts))
      const { others, unsilenced } = runQueries(unsilence(network, alerts))
      const completed = runQueries(completeBackfilled(network.id, proven))
      const emissions = toMint(group, network, [...proven, ...others], terms)
      const backfilled = input.backfill === undefined ? [] : runQueries(advanceBackfill(network, input.backfill))
      const minted = insert(
        group,
        network,
        [...unsilenced, ...completed, ...emissions, ...(backfilled ?? [])],
        terms,
        now,
      )
      return backfilled === null ? { ...minted, isRefused: true } : minted
    },
  }
}
