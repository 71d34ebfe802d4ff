// Starts Swagger UI. "Try it out" calls the server that served this page, including any path prefix.

const spec = await (await fetch('openapi.json')).json();

// Swagger UI resolves references in the security schemes at startup. Ours have none, and resolving any part of an OpenAPI 3.1
// document first converts all of it, which blocks the page for seconds.
const requestResolvedSubtree = (resolve) => (path) => (path[1] === 'securitySchemes' ? undefined : resolve(path));
const skipSecuritySchemes = () => ({ statePlugins: { spec: { wrapActions: { requestResolvedSubtree } } } });

globalThis.SwaggerUIBundle({
  dom_id: '#viewer',
  spec: { ...spec, servers: [{ url: new URL('.', location.href).href.slice(0, -1) }] },
  plugins: [skipSecuritySchemes],
  deepLinking: true,
  docExpansion: 'none',
  defaultModelsExpandDepth: 0,
  filter: true,
  validatorUrl: null,
  // Trying a sign-in route must not replace or revoke the web client's refresh cookie.
  requestInterceptor: (request) => ({ ...request, credentials: 'omit' }),
});
