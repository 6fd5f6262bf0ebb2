import { Effect } from "effect"
import type { Delivery, Match, Message, ResetEvent, SinkEvent, Template } from "../../../core/plugin/index.ts"
import { messageVariable } from "../../../core/plugin/index.ts"

const withMessage = <A extends object>(variables: A, message: Message | undefined) =>
  message === undefined ? variables : { ...variables, message: messageVariable(message) }

/**
 * Returns the function that writes a template's variables, for the delivery's event or a part of its digest. Messages
 * are rendered only for a template that reads them.
 */
export const variablesFor = Effect.fnUntraced(function* (
  { messageUse }: Template,
  whole: SinkEvent | ResetEvent,
  { body, items, reopens }: Delivery,
) {
  const rendered = items !== undefined && (messageUse.own || messageUse.ofMatches) ? yield* items : []
  const byMatch = new Map(rendered.flatMap(({ matches, message }) => matches.map(({ id }) => [id, message])))
  const ofMembers = new Map<string, Message>()
  for (const { matches, members } of messageUse.ofMatches ? rendered : []) {
    if (members !== undefined) (yield* members).forEach((message, i) => ofMembers.set(matches[i]!.id, message))
  }
  const own = (message: Message | undefined) => (messageUse.own ? message : undefined)
  const member = (match: Match, message: Message | undefined) =>
    withMessage(match, messageUse.ofMatches ? message : undefined)

  return (event: SinkEvent | ResetEvent): string => {
    if (event === whole && rendered.length === 0 && reopens === undefined) return body
    if (event.type !== "digest") {
      const variables = reopens ? { ...event, reopens: member(reopens, rendered[0]?.reopens) } : event
      return JSON.stringify(withMessage(variables, own(rendered[0]?.message)))
    }
    const messages = event.matches.map(({ id }) => byMatch.get(id))
    const matches = event.matches.map((match, i) => member(match, ofMembers.get(match.id) ?? messages[i]))
    // One message must not stand for matches that it says nothing about.
    const shared = messages.every((message) => message === messages[0]) ? messages[0] : undefined
    return JSON.stringify(withMessage({ ...event, matches }, own(shared)))
  }
})
