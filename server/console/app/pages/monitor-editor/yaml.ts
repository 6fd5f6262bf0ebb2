import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { problemsText } from "../../ui/problems.ts"
import { usePaused } from "../../ui/typing.ts"
import { type Draft, inputOf, type MonitorInput } from "./draft.ts"

/* The server reads the YAML, so that it means the same as in a seed file. */

const PARSE = graphql(`
  query ParseMonitorYaml($text: String!) {
    parseMonitorYaml(text: $text) {
      input
      problems {
        path
        message
      }
    }
  }
`)

type Written = ReturnType<typeof inputOf>

const writtenOf = (draft: Draft, { parseMonitorYaml: parsed }: ResultOf<typeof PARSE>): Written => {
  const input = (parsed.input as MonitorInput | null) ?? inputOf(draft).input
  const { id, ifRevision } = draft.base
  const renamed = { path: "id", message: `must stay ${id}; to get another id, duplicate the monitor` }
  const problems = ifRevision !== undefined && input.id !== id ? [renamed] : parsed.problems
  return {
    input: { ...input, ifRevision },
    problems: problems.map((problem) => ({ path: "yaml", message: problemsText([problem])! })),
  }
}

/** What a draft says at this moment, in its form or its YAML. */
export const readDraft = async (draft: Draft): Promise<Written> =>
  draft.yaml === null ? inputOf(draft) : writtenOf(draft, await request(PARSE, { text: draft.yaml.text }))

/** Like `readDraft`, while someone types. For YAML, it lags behind. */
export const useWritten = (draft: Draft): Written => {
  const [text] = usePaused(draft.yaml?.text ?? null, 300)
  const { data } = useApi(PARSE, { text: text ?? "" }, { enabled: text !== null, keepPrevious: true })
  return draft.yaml === null || text === null || data === undefined ? inputOf(draft) : writtenOf(draft, data)
}
