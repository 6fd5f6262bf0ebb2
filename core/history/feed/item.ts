import type { Acknowledgement } from "../../model/acknowledgement.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Severity } from "../../model/message.ts"
import type { CheckpointView, MatchView } from "../../definitions/views.ts"
import type { MissingHistory } from "./missing-history.ts"

/** An item of the feed: a match, the retraction of a match, or a network's new checkpoint. `_tag` says which. */
export type FeedItem<Event = JsonObject> = MatchEmitted<Event> | MatchRetracted | CheckpointAdvanced

export interface MatchEmitted<Event = JsonObject> {
  readonly _tag: "MatchEmitted"
  /** The item's opaque position. Pass it as `after` to continue after this item. */
  readonly position: string
  readonly network: string
  readonly match: MatchView<Event>
  readonly life: number
  readonly emission: string | null
  /** For matches that passed a gate together: the cursor of the last one, by which a reset undoes them all. */
  readonly emissionCursor?: Cursor
  readonly late: boolean
}

export interface MatchRetracted {
  readonly _tag: "MatchRetracted"
  readonly position: string
  readonly network: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly cursor: Cursor
}

/**
 * Tells that a network's checkpoint has advanced. It is not stored, several advances may come as one, and its position
 * is that of the newest item before it.
 */
export interface CheckpointAdvanced {
  readonly _tag: "CheckpointAdvanced"
  readonly position: string
  readonly network: string
  readonly checkpoint: CheckpointView
}

/** Selects the items that `Feed.open` follows, and the position at which it starts. */
export interface FeedRequest {
  readonly network?: string
  readonly monitor?: string
  /** Only items of matches with one of these severities. */
  readonly severity?: ReadonlyArray<Severity>
  /** The kinds of items to follow. The default is `MatchEmitted` and `MatchRetracted`. */
  readonly kinds?: ReadonlyArray<FeedItem["_tag"]> | undefined
  /** Where to start: `"0"` for the oldest retained item, or an item's `position`. The default, null, starts now. */
  readonly after?: string | null | undefined
  /**
   * Whether it also fails if items were trimmed in a network that the position does not name, such as one created since.
   * The default is true. With false, such a network is read from its oldest retained item.
   */
  readonly strict?: boolean
  /** @internal The only monitors that the reader may know of, with their networks. */
  readonly confinedTo?: ReadonlyArray<string>
  /**
   * @internal The monitors of a `Feed.stream`. Only their items are shown, the positions are marked as theirs, and a
   * position that was saved without one of them is refused.
   */
  readonly positionsOf?: ReadonlyArray<string>
}

/** The match that a retraction undid. */
export type RetractedMatch = MatchView & Partial<Pick<MatchEmitted, "emissionCursor" | "late">>

/** Why a subscription lacks items: a monitor or network that it or its token names does not exist. */
export interface FeedWarning {
  readonly code: "NOT_FOUND"
  readonly message: string
}

/** What a subscriber can learn besides its items. */
export interface FeedListener {
  /** Gets the position after which the items start, before `open` returns. */
  readonly onStart?: (position: string) => void
  /** Called when the stream starts with a problem, and whenever another arises. */
  readonly onWarning?: (warning: FeedWarning) => void
  /** @internal Called with each warning about a monitor. */
  readonly onMissingMonitor?: (monitor: string) => void
  /** @internal Called if a `Feed.stream` from the beginning turns out to be incomplete, before any further item. */
  readonly onMissingHistory?: (error: MissingHistory) => void
  /** @internal Called with a warning if the position of a `Feed.stream` was saved before an edit of its monitors. */
  readonly onEdit?: (warning: string) => void
}

export interface MatchFilter {
  readonly network?: string
  readonly monitor?: string
  /** Only matches with one of these severities. */
  readonly severity?: ReadonlyArray<Severity>
  /** Only matches with this whole value in their event: a transaction's hash, an address, or an explorer's link to one. */
  readonly search?: string
  /** Only matches with `since` <= event time < `until`, in ms since 1970. */
  readonly since?: number
  readonly until?: number
  readonly includeRetracted?: boolean
  /**
   * Selects by acknowledgement. False also leaves out resolutions and reminders without a new event, because their
   * firing match stands for them.
   */
  readonly acknowledged?: boolean
}

/** Selects a page of the stored matches, for `Feed.matches`. */
export interface MatchesRequest extends MatchFilter {
  /** The size of a page of the oldest matches, clamped to 1 to 1000. The default is 50. */
  readonly first?: number
  /** The size of a page of the newest matches, clamped to 1 to 1000. It overrides `first`. */
  readonly last?: number
  /** Where to start: null or `"0"` for the oldest retained match, a page's cursor, or an item's `position`. */
  readonly after?: string | null
  /** Only matches before the item with this cursor. */
  readonly before?: string | null
  /** @internal The only monitors that the reader may know of, with their networks. */
  readonly confinedTo?: ReadonlyArray<string>
}

/** A stored match, and whether it has been retracted since. */
export interface FoundMatch<Event = JsonObject> {
  readonly match: MatchView<Event>
  /** The match's life. It is missing if only the open alert is still stored. */
  readonly life?: number
  readonly retracted: boolean
}

/** A page of the stored matches, as `Feed.matches` returns it. */
export interface MatchPage<Event = JsonObject> {
  readonly items: ReadonlyArray<FoundMatch<Event> & { readonly cursor: string }>
  readonly hasNextPage: boolean
  /** Whether there are older matches, which is only known with `last`. Pass the first item's cursor as `before`. */
  readonly hasPreviousPage: boolean
  /** The cursor after the last item. A subscription can continue from that of the last page without a gap. */
  readonly endCursor: string
}

/** How far back the matches of a network reach. */
export interface MatchHistory {
  readonly network: string
  /** The event time after which every match is kept, in ms since 1970. Null without matches, or without times. */
  readonly since: number | null
  /** Whether older matches have left the feed. */
  readonly trimmed: boolean
}

/** Names one `match` by its id, or selects many with a filter. */
export interface AcknowledgeRequest extends Omit<MatchFilter, "acknowledged"> {
  readonly match?: string
  readonly comment?: string
  /** Only matches up to this cursor, so that one that was found after the caller looked stays unacknowledged. */
  readonly upTo?: string
}

export interface AcknowledgementState {
  readonly acknowledgement: Acknowledgement | null
  /**
   * Whether the match still needs an acknowledgement: not once it is acknowledged or retracted, or pruned without an
   * open alert.
   */
  readonly isNeeded: boolean
}

/** The critical matches of one monitor that nobody has acknowledged. */
export interface UnacknowledgedGroup {
  readonly newest: FoundMatch
  /** The number of these matches, counted up to 100. */
  readonly count: number
  readonly hasMore: boolean
}

export interface Unacknowledged {
  readonly groups: ReadonlyArray<UnacknowledgedGroup>
  readonly hasMore: boolean
  /** The end of the feed when the groups were read. Pass it as the `upTo` of a request without `network`. */
  readonly cursor: string
}

/** Selects a page of the alerts that are firing now, for `Feed.alerts`. */
export interface AlertsRequest {
  readonly network?: string
  readonly monitor?: string
  /** The page size, clamped to 1 to 1000. The default is 50. */
  readonly first?: number
  /** The cursor of an alert. It is not a position of the feed. */
  readonly after?: string | null
}

/** A page of the alerts that are firing now, as `Feed.alerts` returns it. */
export interface AlertPage<Event = JsonObject> {
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly match: MatchView<Event> }>
  readonly hasNextPage: boolean
  /** The cursor of the last item, or null on an empty page. */
  readonly endCursor: string | null
  /** The number of alerts on all pages. */
  readonly totalCount: number
}

/** A silence that keeps a monitor's matches from some of its destinations. */
export interface HoldingSilence {
  readonly id: string
  /** When the silence ends, in ms since 1970. */
  readonly until: number
  readonly sinks: ReadonlyArray<string>
}

/** The open alerts of one monitor. */
export interface FiringMonitor {
  readonly monitor: string
  readonly count: number
  /** The `since` of the alert that fired first, in ms. */
  readonly since: number
  /** The firing matches of the monitor's first three open alerts. If more are open, the critical ones come first. */
  readonly alerts: ReadonlyArray<MatchView>
}

export interface FiringMonitors {
  /** The monitors with open alerts, the most severe first. */
  readonly groups: ReadonlyArray<FiringMonitor>
  /** The number of open alerts of all monitors. */
  readonly totalCount: number
}
