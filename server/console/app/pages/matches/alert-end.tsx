import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { ExactTime, formatDuration, Time } from "../../ui/values.tsx"

const RESOLUTION = graphql(`
  query Resolution($id: ID!) {
    match(id: $id) {
      resolution {
        id
        time
        alert {
          since
        }
        message {
          lapsed
          text
        }
      }
    }
  }
`)

/** Says that a match's alert has ended, and when. It claims a recovery only once its resolution shows one. */
export const Ended = ({ id, firedAt }: { readonly id: string; readonly firedAt: string | null }) => {
  const resolution = useApi(RESOLUTION, { id }, { once: true }).data?.match?.resolution
  const fired = (
    <>
      · fired <Time value={firedAt} missing="at an unknown time" />
    </>
  )
  if (resolution == null)
    return (
      <>
        <Badge tone="neutral">Ended</Badge> {fired}
      </>
    )
  if (resolution.message.lapsed)
    return (
      <>
        <Badge tone="warning">Ended without a sign of recovery</Badge> {fired}
      </>
    )
  return (
    <>
      <Badge tone="good">Resolved</Badge> <Time value={resolution.time} missing="" /> {fired}
    </>
  )
}

/** How the alert of a firing match ended. That takes a search, so it is not polled. */
export const AlertEnd = ({ id }: { readonly id: string }) => (
  <Loaded query={useApi(RESOLUTION, { id }, { once: true })}>
    {({ match }) => {
      if (match?.resolution == null) {
        return (
          <Notice tone="neutral" title="This alert is not open">
            No match that ended it is stored.
          </Notice>
        )
      }
      const { id: end, time, alert, message } = match.resolution
      const action = <LinkButton href={paths.match(end)}>See how it ended</LinkButton>
      if (message.lapsed || time === null) {
        return (
          <Notice tone="warning" title="It ended without a sign of recovery" action={action}>
            {message.text}
          </Notice>
        )
      }
      const lasted = formatDuration(Math.max(1_000, Date.parse(time) - Date.parse(alert!.since)), 2)
      return (
        <Notice tone="good" title={`Resolved after ${lasted}`} action={action}>
          <ExactTime value={time} />
        </Notice>
      )
    }}
  </Loaded>
)
