/* Safe's own libraries, which a Safe runs by delegate calls. */
import { Effect } from "effect"
import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import type { ContractCall } from "../wire/calls/announced.ts"
import { isMultiSendCode, looksLikeBatch, MULTI_SENDS, unpack } from "../wire/calls/batches.ts"

/**
 * SignMessageLib and CreateCall in all versions, from the package @safe-global/safe-deployments. Safe's libraries for
 * migrations are left out, because they replace the Safe's code.
 */
export const LIBRARIES: ReadonlySet<string> = new Set([
  "0xa65387f16b013cf2af4605ad8aa5ec25a2cba3a2",
  "0x98ffbbf51bb33a056b08ddf711f289936aaff717",
  "0x357147caf9c0cca67dfa0cf5369318d8193c8407",
  "0xd53cd0ab83d845ac265be939c57f53ad838012c9",
  "0xaca1ec0a1a575cdccf1dc3d5d296202eb6061888",
  "0x4ffef8222648872b3de295ba1e49110e61f5b5aa",
  "0x8538fcbccba7f5303d2c679fa5d7a629a8c9bf4a",
  "0x7cbb62eaa69f79e6873cd1ecb2392971036cfaa4",
  "0xb19d6ffc2182150f8eb585b79d4abcd7c5640a9d",
  "0xcb8e5e438c5c2b45fbe17b02ca9af91509a8ad56",
  "0x9b35af71d77eaf8d7e40252370304687390a1a52",
  "0xaaa566fe7978bb0fb0b5362b7ba23038f4428d8f",
  "0x2ef5ecfbea521449e4de05edb1ce63b75eda90b4",
])

/** The hashes of the code of both in 1.3.0 and 1.4.1, for chains that have them at other addresses. */
const LIBRARY_CODES = new Set([
  "0x04f321a6d37f5d8a758d11ee89708400438e96f74ff48f02f9bab7d7a7dbc051",
  "0x525c754a46b79e05543a59bb61e8de3c9eee0d955a59352409cbe67ea1077528",
  "0x8155d988823a4f6f1bcbc76a64af8e510c4ce68819290d43cf24956bd24dee82",
  "0x2b3060c55fcb8275653e99ad511a71f67ba76934ed66a7d74d6e68b52afff889",
])

/** The most contracts whose code is read for one waiting call. Any further one counts as foreign. */
const MAX_CODES = 4

/** The calls that an executor would make, with all batches unpacked. */
export interface Unpacked {
  readonly calls: ReadonlyArray<ContractCall>
  /** The delegate calls among them that go to other code than Safe's libraries. A malformed batch is one too. */
  readonly foreign: ReadonlyArray<ContractCall>
}

/**
 * Unpacks calls, and recognises Safe's libraries by their addresses or their code.
 *
 * @param codeOf gives `0x` for code that cannot be read, which then counts as foreign
 */
export const unpackWithLibraries = Effect.fnUntraced(function* <E>(
  packed: ReadonlyArray<ContractCall>,
  executor: string,
  codeOf: (address: string) => Effect.Effect<string, E>,
): Effect.fn.Return<Unpacked, E> {
  const multiSends = new Set(MULTI_SENDS)
  const libraries = new Set(LIBRARIES)
  const asked = new Set(MULTI_SENDS)
  for (let codes = 0; ; codes++) {
    const calls = unpack(packed, executor, multiSends)
    const foreign = calls.filter(({ via, to }) => via === "delegatecall" && !libraries.has(to))
    const unknown = foreign.find(({ to }) => !asked.has(to))
    if (unknown === undefined || codes === MAX_CODES) return { calls, foreign }
    const code = yield* codeOf(unknown.to)
    asked.add(unknown.to)
    if (LIBRARY_CODES.has(keccak256(code as Hex))) libraries.add(unknown.to)
    else if (looksLikeBatch(unknown) && isMultiSendCode(unknown.to, code)) multiSends.add(unknown.to)
  }
})
