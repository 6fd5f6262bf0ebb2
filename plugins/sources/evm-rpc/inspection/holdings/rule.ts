/*
 * The rule for holdings. It decides which tokens of an address are watched, and which of those can page. The first
 * inspection and every refresh apply it alike, and it asks no node.
 *
 * Anyone can send a token and take it back, so a token pages only for a reason that a stranger cannot supply:
 * - It is major, is named by a getter, or is itself in the watch. The preset adds those that the user lists.
 * - It came, left or was approved in a transaction that the address executed. It may then even look forged, because a
 *   migration can keep the symbol.
 * - The address executes no transactions, and held it when it was added. `add` grants this to every address.
 *
 * Other tokens warn, and an empty one of them gives up its place when that is needed. A token that pages stays watched,
 * and never goes back to warning. One that finds no capacity to page warns until there is some.
 */
import { MAX_EMPTY, shareCapacity } from "../../../../shared/token-capacity.ts"
import { idPartOf } from "../../selectors/watched-in.ts"
import { gainOf, type Movement } from "./history.ts"
import { advertises, type Candidate, copiesSymbol, dustOf, type Token } from "./tokens.ts"

/** What an inspection has learned about one token. */
export interface Evidence {
  readonly token: Candidate
  /** How an earlier inspection watched it. */
  readonly known: Token | undefined
  /** The class in which it would have paged, if the last inspection had had capacity. */
  readonly claim: Lowered["claim"] | undefined
  /** Whether it is major, is named by a getter, or is in the watch. */
  readonly isVouched: boolean
  readonly isNamed: boolean
  /** Its transfers and approvals, newest first. */
  readonly movements: ReadonlyArray<Movement>
  /** Its highest balance since the address was added, with the first block at which that is known. */
  readonly peak: { readonly block: number; readonly amount: bigint } | undefined
}

export interface Circumstances {
  readonly head: number
  /** The block after which the watch answers for losses. */
  readonly coveredFrom: number
  readonly isWatch: boolean
  readonly isFirst: boolean
  /** Whether the tokens that the address held at `coveredFrom` page. */
  readonly trustsHeld: boolean
  /** The tokens that the user lists or excludes, in lower case. They take no place. */
  readonly chosen: ReadonlyArray<string>
  /** The time in ms since 1970. */
  readonly now: number
}

/** The most tokens of each class that pages. Those that warn have their own capacity, so that they displace none of these. */
export const CAPACITY = { used: 150, held: 50 }

export type Held = Token & Pick<Candidate, "balance">

/** A token that would page if there were capacity, with the class that gives it that right. */
export type Lowered = Token & { readonly claim: keyof typeof CAPACITY }

type Class = "vouched" | keyof typeof CAPACITY | "warning" | "forged" | "dust" | "unused"

const PAGING: ReadonlySet<Class> = new Set(["vouched", "used", "held"])

const sum = (movements: ReadonlyArray<Movement>): bigint => movements.reduce((total, one) => total + gainOf(one), 0n)

/** Whether the movements of one transaction change the balance, or include an approval. */
const haveEffect = (same: ReadonlyArray<Movement>) => sum(same) !== 0n || same.some(({ kind }) => kind === "approved")

/** Whether the address has used a token itself. One that only passed through, as in a swap of several steps, does not count. */
const isUsed = ({ token, movements }: Evidence): boolean => {
  const own = movements.filter(({ isOwn }) => isOwn)
  return Map.groupBy(own, ({ transaction }) => transaction)
    .values()
    .some((same) => token.balance > 0n || haveEffect(same))
}

const classOf = (evidence: Evidence, isCopy: boolean, { coveredFrom, isWatch, trustsHeld }: Circumstances): Class => {
  const { token, known, isVouched, isNamed, movements, peak } = evidence
  const highest = peak?.amount ?? token.balance
  // A wallet that was just swept is filled again.
  if (isVouched) return known || isNamed || highest > 0n || movements.length > 0 ? "vouched" : "unused"
  if (isUsed(evidence)) return "used"
  if (token.lies || advertises(token) || (isCopy && !isWatch)) return "forged"
  const whenAdded = token.balance - sum(movements.filter(({ block }) => block > coveredFrom))
  if (trustsHeld && !isCopy && whenAdded > dustOf(token)) return "held"
  return highest > dustOf(token) ? "warning" : "dust"
}

/**
 * The block with which a token is compared when it begins to page, if it has been lost since the address used it. For
 * example, a Safe sends away an airdrop in block 100. That warns, and the refresh then finds the Safe's transaction. The
 * new monitor begins with the balance of block 99, and so pages for the same loss.
 */
const blockBeforeLoss = ({ movements }: Evidence, coveredFrom: number): number | undefined => {
  const usedAt = movements.findLast(({ isOwn }) => isOwn)?.block ?? Infinity
  const loss = movements.findLast(({ kind, block }) => kind === "left" && block >= usedAt && block > coveredFrom)
  return loss && loss.block - 1
}

const isEmpty = (token: Held): boolean => token.balance <= dustOf(token)

/** Sorts tokens into those that are watched and those that are left out. Where capacity is short, earlier ones are preferred. */
export const judgeHoldings = (all: ReadonlyArray<Evidence>, circumstances: Circumstances) => {
  const { head, coveredFrom, isFirst, isWatch, chosen, now } = circumstances
  const models = all.filter((one) => one.isVouched || isUsed(one) || (one.known && !one.known.warnsOnly))
  const isCopy = ({ token }: Evidence) => models.some((model) => copiesSymbol(token, model.token))
  const judged = all.map((one) => {
    const found = classOf(one, isCopy(one), circumstances)
    // A refresh no longer sees the transfers on which an earlier claim rests. A new reason to page replaces the claim.
    const claim = PAGING.has(found) ? undefined : one.claim
    return { ...one, claim, class: claim ?? found }
  })
  type Judged = (typeof judged)[number]
  // A thief can hand a forgery back in the address's own transaction.
  const isVerified = (one: Judged) =>
    one.class === "vouched" || (one.class === "used" && !one.token.lies && !advertises(one.token) && !isCopy(one))

  const kept = judged.flatMap((one): ReadonlyArray<Held> => {
    const { known, token } = one
    if (known === undefined) return []
    const isRaised = known.warnsOnly === true && PAGING.has(one.class) && one.claim === undefined
    const isUnverified = known.isUnverified === true && !isVerified(one)
    const raised = isRaised && { warnsOnly: false, since: blockBeforeLoss(one, coveredFrom) }
    const wasRefilled = (one.peak?.amount ?? 0n) > dustOf(known)
    const emptyAt = token.balance > dustOf(known) ? undefined : wasRefilled ? now : (known.emptyAt ?? now)
    return [{ ...known, balance: token.balance, emptyAt, isUnverified, ...raised }]
  })
  const isNew = ({ known }: Judged) => known === undefined
  const unsettled = Object.groupBy(
    judged.filter((one) => isNew(one) || one.claim !== undefined),
    (one) => one.class,
  )
  const { vouched = [], used = [], held = [], warning = [], forged = [], dust = [] } = unsettled
  const needsPlace = ({ address }: Token) => !chosen.includes(address.toLowerCase())
  const pagers = kept.filter((token) => !token.warnsOnly && needsPlace(token))
  const capacityToPage = Math.max(0, CAPACITY.used - pagers.length + Math.min(MAX_EMPTY, pagers.filter(isEmpty).length))
  const capacityForHeld = Math.max(
    0,
    CAPACITY.held - pagers.filter((token) => token.isUnverified && !isEmpty(token)).length,
  )
  const paging = [...vouched, ...used.slice(0, capacityToPage), ...held.slice(0, capacityForHeld)]
  const hasGotPlace = ({ address }: Token) => paging.some(({ token }) => token.address === address)
  const lowered = [...used.slice(capacityToPage), ...held.slice(capacityForHeld)]
  const waiting = [...lowered.filter(isNew), ...warning].toSorted(
    (a, b) => Number(isEmpty(a.token)) - Number(isEmpty(b.token)) || Number(isCopy(a)) - Number(isCopy(b)),
  )
  // A token whose address begins and ends like another's keeps its place, or the other would get its monitor's id.
  const byId = Map.groupBy(all, ({ token }) => idPartOf(token.address))
  const warners = kept
    .filter((token) => token.warnsOnly && needsPlace(token) && !hasGotPlace(token))
    .map((token) => (byId.get(idPartOf(token.address))!.length > 1 ? { ...token, emptyAt: undefined } : token))
  const unplaced = waiting.filter(({ token }) => needsPlace(token))
  const { admitted, displaced, isFull } = shareCapacity(warners, isWatch ? unplaced : [], now)
  const surplus = unplaced.slice(admitted.length)
  const added = (warnsOnly: boolean) => (one: Judged) => ({
    ...one.token,
    ...(!isFirst && { foundAt: head }),
    warnsOnly,
    isUnverified: warnsOnly || !isVerified(one),
    since: one.peak?.block,
  })
  const tokensOf = (some: ReadonlyArray<Judged>) => some.map(({ token }) => token)
  return {
    watched: [
      ...kept
        .filter((token) => !displaced.includes(token))
        .map((token) => (hasGotPlace(token) ? { ...token, warnsOnly: false } : token)),
      ...paging.filter(isNew).map(added(false)),
      ...waiting.filter((one) => !surplus.includes(one)).map(added(true)),
    ],
    displaced,
    isFull,
    lowered: lowered
      .filter(({ token }) => isWatch && needsPlace(token))
      .map((one): Lowered => ({ ...(one.known ?? one.token), claim: one.class === "used" ? "used" : "held" })),
    forged: tokensOf(forged),
    dust: tokensOf(dust),
    /** The tokens for which there is no capacity. */
    surplus: tokensOf(surplus),
  }
}
