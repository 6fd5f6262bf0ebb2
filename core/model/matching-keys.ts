/* The console imports this file too, so it imports nothing. */

/** The keys of a monitor that decide what it matches. The others say how its matches are worded and where they go. */
export const MATCHING_KEYS = ["network", "selector", "predicate", "gate"] as const
