import type { ReactNode } from "react"

interface Props {
  readonly title: string
  readonly action?: ReactNode
  readonly children?: ReactNode
}

/** Stands in for a result that was read and has nothing. Say what would be here, and how to get it. */
export const Empty = ({ title, action, children }: Props) => (
  <div className="empty">
    <strong>{title}</strong>
    {children && <p className="muted">{children}</p>}
    {action}
  </div>
)
