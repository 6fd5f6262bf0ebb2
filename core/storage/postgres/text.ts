/** Replaces NUL characters. PostgreSQL cannot store them, and a receiver's response may contain them. */
export const storable = (text: string): string => text.replaceAll("\0", "\uFFFD")
