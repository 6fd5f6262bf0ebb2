import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import type { Problem } from "../../api/request.ts"
import { usePaused } from "../../ui/typing.ts"
import type { MonitorInput } from "./draft.ts"

const CHECK = graphql(`
  query CheckMonitor($input: MonitorInput!) {
    checkMonitor(input: $input) {
      warning
      problems {
        path
        message
        start
        end
      }
    }
  }
`)

/**
 * Completes a draft so that it can be checked before it has an id or sinks. The sinks' field has its own warning about
 * reaching nobody.
 */
export const forTrying = (input: MonitorInput): MonitorInput => ({
  ...input,
  id: input.id || "new-monitor",
  sinks: input.sinks ?? [],
  ifRevision: undefined,
})

/** What the server thinks of a draft. Until `isCurrent`, that is about an earlier one. */
export const useCheck = (draft: MonitorInput) => {
  const [input, isSent] = usePaused(forTrying(draft), 300)
  const { data, error, isPlaceholderData } = useApi(CHECK, { input }, { keepPrevious: true })
  const problems = (data?.checkMonitor.problems ?? []).map(({ path, message, start, end }): Problem => ({
    // The form has one field for both kinds of window.
    path: path.replace(/^gate\.window_?ms$/i, "gate.window"),
    message,
    start: start ?? undefined,
    end: end ?? undefined,
  }))
  const isAnswered = data !== undefined && !isPlaceholderData
  return {
    problems,
    error,
    warning: data?.checkMonitor.warning ?? null,
    isCurrent: isSent && isAnswered,
    /** The checked draft, if it is valid. */
    valid: isAnswered && problems.length === 0 ? input : undefined,
  }
}

/** Whether something was typed where the problem is. What is only missing can wait until the draft is used. */
export const isTyped = (input: MonitorInput, { path }: Problem): boolean =>
  path !== "selector" &&
  path.split(".").reduce<unknown>((value, key) => (value as Record<string, unknown> | null)?.[key], input) != null
