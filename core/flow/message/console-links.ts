import { Context, Result } from "effect"
import type { MessageLink } from "../../model/message.ts"
import { escalates, type MonitorDefinition, severityOf } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"

/** The runtime's checked option `publicUrl`. */
export const PublicUrl = Context.Reference<string | undefined>("blockwatcher/PublicUrl", {
  defaultValue: () => undefined,
})

/** The longest address of the console. With the longest id, a link then still fits every destination. */
const MAX_LENGTH = 200

/**
 * The address of the console, without a final slash. What a browser's address bar adds, a view or GraphiQL's path, is
 * dropped. The failure does not quote the text, which may hold a password.
 */
export const parsePublicUrl = (text: string): Result.Result<string, string> => {
  const url = /^\s*https?:\/\/\S+\s*$/i.test(text) ? URL.parse(text) : null
  if (url === null) return Result.fail("expected the console's address, such as https://blockwatcher.example.com")
  if (url.username !== "" || url.password !== "" || url.search !== "")
    return Result.fail("expected no user, password or query, because everyone who gets a message sees this address")
  if (url.hostname === "0.0.0.0" || url.hostname === "[::]")
    return Result.fail("expected an address that browsers can open, not the one that the server listens on")
  const address = url.origin + url.pathname
  if (address.length > MAX_LENGTH) return Result.fail(`expected at most ${MAX_LENGTH} characters`)
  return Result.succeed(url.origin + url.pathname.replace(/(\/graphql)?\/*$/, ""))
}

/**
 * Returns the links from a message to its match in the console, and to a new silence for its monitor. The silence of a
 * warning leaves out its escalation. The paths are those of server/console/app/shell/paths.ts.
 */
export const consoleLinks = (
  publicUrl: string,
  { id, monitor, alert }: Match,
  definition: MonitorDefinition | undefined,
): ReadonlyArray<MessageLink> => {
  const only = escalates(definition) && alert?.severity === undefined ? `&severity=${severityOf(definition)}` : ""
  return [
    { name: "Console", url: `${publicUrl}/#/matches/${encodeURIComponent(id)}` },
    { name: "Silence", url: `${publicUrl}/#/new-silence?monitor=${encodeURIComponent(monitor)}${only}` },
  ]
}
