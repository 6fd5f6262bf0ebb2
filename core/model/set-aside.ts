/*
 * A payment is set aside if only a change of the user's keeps it from a ledger, or if nobody can tell whether a change
 * concerns it. It is then a dead letter that only a person can send, and it is not in the feed.
 *
 * For example, Bob's address leaves the list `customers` at block 100, and he pays it in block 110. Crediting that could
 * pay a closed account, and ignoring it would lose his money. So it waits, with the code `former_recipient`.
 */

/** The reason that an operator reads for each code. Each code is also that of a fault. */
export const SET_ASIDE_REASONS = {
  former_recipient: "its recipient had been removed from the monitor's list",
  former_sender: "its sender had been removed from a list of the monitor, so it may be your own money",
  list_change_unsure: "a list has changed, and it is unknown whether the payment was mined before that",
  no_longer_selected: "it was mined before a change, but the monitor no longer selects it",
} as const

/** Why a payment is set aside. */
export type SetAsideCode = keyof typeof SET_ASIDE_REASONS

/** Stands in for a sink in the dead letters of a monitor whose ledger is the feed. No sink's id has brackets. */
export const FEED_LEDGER = "(feed)"

/** What the change of a list or of a monitor means for one payment. */
export interface PaymentDoubt {
  readonly code: SetAsideCode
  /** Whether it would be a match if nothing were set aside. Chats and other sinks that are no ledgers then get it. */
  readonly isHit: boolean
  /** The ids of the monitor's lists of recipients, sorted. */
  readonly recipientLists: ReadonlyArray<string>
  /** Set if its recipient has moved to or from this monitor's list, so that the other list may claim the payment too. */
  readonly isMoved?: boolean
  /** Set if its recipient had left this monitor's list for another one when it was mined, so that one has the better claim. */
  readonly hasMovedOn?: true
  /** Set if its recipient is also known to a list on another network of the chain. */
  readonly isAcrossNetworks?: boolean
  /** Set if one side of its recipient's move had no monitor at some time, so that the other may have credited it. */
  readonly mayBeOfOtherList?: true
  /** Set if only a definition that has ended selects it. */
  readonly isOfEndedDefinition?: true
  /** Set if a monitor whose match may not be stored, such as one of another network, gives it to a ledger. */
  readonly isDeliveredElsewhere?: true
}
