/** The root of an empty trie. */
export const EMPTY_ROOT = "0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421"

/** Chains without Ethereum's tries use zeros, or the Keccak-256 or SHA-256 of no bytes. */
const EMPTY_ROOTS: ReadonlySet<string> = new Set([
  EMPTY_ROOT,
  `0x${"0".repeat(64)}`,
  "0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470",
  "0xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
])

/** Whether a root in a header says that its list has entries. */
export const hasEntries = (root: unknown): boolean =>
  typeof root === "string" && root.length === EMPTY_ROOT.length && !EMPTY_ROOTS.has(root.toLowerCase())
