import type { ReactNode } from "react"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { SeverityBadge } from "../../ui/badge.tsx"
import { Address } from "../../ui/identifiers.tsx"
import { POLL_MS } from "./live-matches.ts"

export const StoryMatch = graphql(`
  fragment StoryMatch on Match {
    id
    monitor
    network
    time
    event
    sum
    retracted
    alert {
      id
      key
      since
      status
    }
    message(retraction: false) {
      severity
      status
      lapsed
      amount {
        value
        asset
      }
      fields {
        name
        value
        url
      }
    }
  }
`)

export type StoryMatch = ResultOf<typeof StoryMatch>

/** The matches of one alert, oldest first. There is at least one. */
export type Story = ReadonlyArray<StoryMatch>

const STORY = graphql(
  `
    query Story($monitor: ID!, $since: DateTime, $search: String) {
      matches(monitor: $monitor, since: $since, search: $search, first: 100) {
        nodes {
          ...StoryMatch
        }
      }
    }
  `,
  [StoryMatch],
)

/** Reads the matches of a match's alert, so that an old link shows how things stand now. A retracted match stands alone. */
export const useStory = (match: StoryMatch, isWanted: boolean) => {
  const { id, monitor, alert, retracted } = match
  const enabled = isWanted && alert !== null && !retracted
  // A search takes only a hash or an address, and other keys are numbers.
  const search = alert?.key.startsWith("0x") ? alert.key : null
  const query = useApi(STORY, { monitor, since: alert?.since, search }, { enabled, everyMs: POLL_MS })
  const found = (enabled && query.data?.matches.nodes.filter((other) => other.alert?.id === alert.id)) || []
  const story: Story = found.some((other) => other.id === id) ? found : [...found, match]
  return { story, query: enabled ? query : null }
}

/** The severity that a story has reached. */
export const severityOf = (story: Story) => story.at(-1)!.message.severity

/** Shows the one fact of a story that matters most. It has its severity's colour unless it is `isOver`. */
export const Figure = ({
  story,
  isOver,
  end,
  children,
}: {
  readonly story: Story
  readonly isOver?: boolean
  /** The badge that says how its alert has ended. It comes first, and replaces that of the severity. */
  readonly end?: ReactNode
  readonly children: string
}) => {
  const { retracted } = story[0]!
  const severity = severityOf(story)
  const isCalm = isOver || end !== undefined || retracted || severity === "INFO"
  const tone = isCalm ? "neutral" : severity === "CRITICAL" ? "bad" : "warning"
  return (
    <p className="row">
      {end}
      <strong className="story-figure" data-tone={tone}>
        {retracted ? <s>{children}</s> : children}
      </strong>
      {!retracted && end === undefined && <SeverityBadge severity={severity} />}
    </p>
  )
}

/** Shows an address of a story by its name, with the explorer's link if one of the story's messages has it. */
export const Party = ({ address, story }: { readonly address: string; readonly story: Story }) => {
  const urls = story.flatMap(({ message }) => message.fields.map(({ url }) => url))
  const url = urls.find((link) => link?.toLowerCase().includes(`/${address.toLowerCase()}`))
  return <Address network={story[0]!.network} value={address} url={url} />
}
