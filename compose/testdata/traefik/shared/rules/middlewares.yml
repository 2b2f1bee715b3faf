http:
  middlewares:
    office: {ipAllowList: {sourceRange: [10.0.0.0/8]}}
    headers: {headers: {frameDeny: true}}
    public: {chain: {middlewares: [headers]}}
    staff: {chain: {middlewares: [headers, office]}}
