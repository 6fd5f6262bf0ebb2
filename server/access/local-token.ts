/*
 * The admin token that a server on loopback makes if it is given none, and the file through which its user's commands get it.
 *
 * Each start makes a new token. While the server is down, another user of the machine can listen on its port, and would
 * get the old one from commands and from open tabs of the console.
 */
import { accessSync, constants, existsSync, lstatSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { isIP } from "node:net"
import { homedir } from "node:os"
import { dirname, isAbsolute, join } from "node:path"
import { Effect, Redacted, Result } from "effect"
import { EnvironmentRefused } from "../environment/refused.ts"
import { currentToken } from "../environment/token-file.ts"
import { isLoopback } from "../http/guard.ts"
import { originOf } from "../http/origin.ts"

const attempt = <A>(work: () => A): Result.Result<A, string> =>
  Result.try({ try: work, catch: (cause) => (cause as Error).message })

const tokensFolder = (): string => {
  const state = process.env["XDG_STATE_HOME"] ?? ""
  const folder = join(isAbsolute(state) ? state : join(homedir(), ".local/state"), "blockwatcher/tokens")
  if (!isAbsolute(folder)) throw new Error("HOME is not an absolute path")
  return folder
}

const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|]$/g, "")

/** The file's name has the address too, because different users can listen on one port of 127.0.0.1 and of ::1. */
const fileOf = (url: URL): string => join(tokensFolder(), `${hostOf(url).replaceAll(":", "_")}-${url.port || 80}`)

/** Throws unless a path belongs to this user, and has none of the `forbidden` bits in its mode. */
const checkPrivate = (path: string, forbidden: number): void => {
  // Windows has no modes, and protects the whole profile of a user.
  if (process.geteuid === undefined) return
  const { uid, mode } = statSync(path)
  if (uid !== process.geteuid()) throw new Error(`${path} belongs to another user`)
  if (mode & forbidden) throw new Error(`${path} has the mode ${(mode & 0o777).toString(8)}, which lets other users in`)
}

const checkFolder = (folder: string): void => checkPrivate(folder, 0o022)

const checkFile = (file: string): void => {
  checkFolder(dirname(file))
  if (!lstatSync(file).isFile()) throw new Error(`${file} is not a regular file`)
  checkPrivate(file, 0o077)
}

const orRefuse = <A>(work: () => A): Effect.Effect<A, EnvironmentRefused> =>
  Effect.mapError(
    Effect.suspend(() => Effect.fromResult(attempt(work))),
    (reason) =>
      new EnvironmentRefused({
        problems: [
          `the server cannot keep the token that it makes for itself: ${reason}. Correct that, set XDG_STATE_HOME to a folder of your own, or set BLOCKWATCHER_API_TOKEN`,
        ],
      }),
  )

/** Creates the folder of tokens, and fails if it cannot be used. */
export const prepareTokensFolder = orRefuse(() => {
  const folder = tokensFolder()
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  checkFolder(folder)
  accessSync(folder, constants.W_OK)
})

/**
 * Keeps the token in its file until the scope closes, and returns the path. The server must hold its port all that time,
 * or this would replace or remove the file of another server.
 */
export const keepLocalToken = (origin: string, token: Redacted.Redacted) =>
  Effect.acquireRelease(
    orRefuse(() => {
      const file = fileOf(new URL(origin))
      // What a crash has left may have another mode, or be a link.
      rmSync(file, { force: true })
      writeFileSync(file, `${Redacted.value(token)}\n`, { flag: "wx", mode: 0o600 })
      checkFile(file)
      return file
    }),
    (file) => Effect.sync(() => void attempt(() => rmSync(file))),
  )

/** Reads the token that a server has kept, or fails with the reason why its file cannot be trusted. */
export const readLocalToken = (file: string): Result.Result<Redacted.Redacted, string> =>
  Result.flatMap(
    attempt(() => checkFile(file)),
    () => currentToken(Redacted.make(`file:${file}`)),
  )

/**
 * The file of the server at a URL, or null if there is none. The URL that it returns has that server's address in place of
 * a name such as `localhost`, which could also lead to the other address of loopback.
 */
export const findLocalToken = (url: string): { readonly url: string; readonly file: string } | null => {
  const given = URL.parse(url)
  if (given?.protocol !== "http:" || !isLoopback(hostOf(given))) return null
  for (const host of isIP(hostOf(given)) === 0 ? ["127.0.0.1", "::1"] : [hostOf(given)]) {
    const exact = new URL(originOf(host, Number(given.port || 80)) + given.pathname + given.search)
    const file = Result.getOrNull(attempt(() => fileOf(exact)))
    if (file !== null && existsSync(file)) return { url: exact.href, file }
  }
  return null
}
