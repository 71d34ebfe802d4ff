// Starts Swagger UI. "Try it out" calls the server that served this page, including any path prefix.

const spec = await (await fetch('openapi.json')).json();

globalThis.SwaggerUIBundle({
  dom_id: '#viewer',
  spec: { ...spec, servers: [{ url: new URL('.', location.href).href.slice(0, -1) }] },
  deepLinking: true,
  docExpansion: 'none',
  defaultModelsExpandDepth: 0,
  filter: true,
  validatorUrl: null,
  // Trying a sign-in route must not replace or revoke the web client's refresh cookie.
  requestInterceptor: (request) => ({ ...request, credentials: 'omit' }),
});
