/** Replaces control characters with spaces. Reasons quote receivers, which must not control the terminal. */
export const oneLine = (text: string): string => text.replace(/[\p{Cc}\p{Cf}\u2028\u2029]+/gu, " ")
