/*
 * An unescaped `#`, `/` or `?` in a password usually makes its URL invalid. But in `https://user:123#x@host/hook`, the start of
 * the password passes for a port, so requests would go to the host `user`.
 */
import type { Problem } from "../../model/problem.ts"
import { maskKey, newSensitiveStrings, type Sensitive } from "./mask.ts"

/** A fragment is never sent, so an `@` in it can only be the end of a login. In a path or query, it may be meant. */
const ENDS_IN_FRAGMENT = /^\s*\w+:\/\/[^/?#:]*:[^#]*#.*@/s

const HAS_EMPTY_PORT = /^\s*\w+:\/\/[^/?#:]*:[/?].*@/s

const MESSAGE =
  "the host of this URL seems to end inside its password; in a password, write / as %2F, ? as %3F and # as %23 (percent-encode it). If the @ belongs to no login, write it as %40"

/** Refuses each new URL that is valid only because a part of its login is taken for its host. */
export const cutLoginProblems = (config: unknown, stored: unknown, sensitive: Sensitive): ReadonlyArray<Problem> =>
  newSensitiveStrings(config, stored, sensitive)
    .filter(([, text]) => URL.canParse(text) && (ENDS_IN_FRAGMENT.test(text) || HAS_EMPTY_PORT.test(text)))
    .map(([path]) => ({ path: path.map(maskKey).join("."), message: MESSAGE }))
