/** A place where a monitor uses a list. */
export interface ListUse {
  readonly list: string
  /** Where the list is named, for messages. */
  readonly path: string
  /** The offsets of the list's id in the expression that names the list, if one does. */
  readonly span?: { readonly start: number; readonly end: number }
  /**
   * The path of the event's field that must be a member, such as `["args", "to"]`. The runtime drops other events, and
   * scans blocks again that were read without a new member.
   */
  readonly field?: ReadonlyArray<string>
  /**
   * The paths of several fields of the event, of which at least one must be a member of the list. It replaces `field`.
   */
  readonly anyField?: ReadonlyArray<ReadonlyArray<string>>
  /**
   * Set if the source must search the past of a value that is new to the list before it finds the value's events. The
   * runtime scans the blocks since the change when a batch's `searching` no longer names the list.
   */
  readonly isSearched?: boolean
  /** @internal Set if a new member can only make the expression false, as in `!(from in list('own'))`. */
  readonly onlyExcludes?: boolean
  /** @internal The path that an expression looks up, such as `payment.from`. A comprehension's variable is written `*`. */
  readonly operand?: string
  /** Returns what was expected if a value cannot be used here, and otherwise null. Such values are refused. */
  readonly check?: (value: string) => string | null
  /**
   * Returns what was expected if a value can never match here, and otherwise null. A new value is refused for that, while
   * a stored one causes a warning.
   */
  readonly checkStrictly?: ((value: string) => string | null) | undefined
  /** Converts a value to the text of the field, if the two can differ. */
  readonly encode?: (value: string) => string
}

/** The lists of one monitor, as its expressions see them. */
export interface ListScope {
  /** Declares a use. Returns whether a text is a member at the event that is being matched. */
  readonly use: (use: ListUse) => (text: string) => boolean
}

/** The form in which a value is stored and compared. Only hex is case-insensitive. */
export const normalValue = (text: string): string =>
  /[A-FX]/.test(text) && /^0x[0-9a-f]*$/i.test(text) ? text.toLowerCase() : text
