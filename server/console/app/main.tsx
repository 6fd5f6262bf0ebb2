import { QueryClientProvider } from "@tanstack/react-query"
import { StrictMode } from "react"
import { createRoot } from "react-dom/client"
import { Router } from "wouter"
import "./ui/base.css"
import "./ui/components.css"
import { queryClient } from "./api/queries.ts"
import { hashRouter } from "./shell/location.ts"
import { Session } from "./shell/session.tsx"
import { Shell } from "./shell/shell.tsx"

createRoot(document.querySelector("#root")!).render(
  <StrictMode>
    <QueryClientProvider client={queryClient}>
      <Router {...hashRouter}>
        <Session>
          <Shell />
        </Session>
      </Router>
    </QueryClientProvider>
  </StrictMode>,
)
