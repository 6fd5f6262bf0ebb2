import type { ReactNode } from "react"
import type { Tone } from "./badge.tsx"

interface Props {
  readonly tone: Tone
  readonly title?: ReactNode
  readonly action?: ReactNode
  readonly children?: ReactNode
}

export const Notice = ({ tone, title, action, children }: Props) => (
  <div className="notice" data-tone={tone} role={tone === "bad" ? "alert" : "status"}>
    <div>
      {title && <strong>{title}</strong>}
      {children && <div>{children}</div>}
    </div>
    {action}
  </div>
)
