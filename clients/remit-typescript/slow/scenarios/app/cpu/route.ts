export function GET(): Response {
  return Response.json(process.cpuUsage());
}
